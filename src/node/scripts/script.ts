// Renders and runs shell scripts, with quorate's constants as variables. Each lies beside its caller; lib/ is shared.

import type { Context } from '../../core/context.ts';
import { memoizeByText } from '../../core/per-object.ts';
import type { ExecOptions, ExecResult } from '../../core/processes/command.ts';
import { type Records, recordsOf, shellArgv } from '../../core/processes/script.ts';
import { shellQuote } from '../../core/text.ts';
import { TIME_FACTOR_VARIABLE } from '../../core/time/time-factor.ts';
import { NEEDS_RESTART_TO_RELOAD } from '../../pki/serving.ts';
import { BINARIES_STAMP, PINNED_LABEL } from '../facts/facts.ts';
import { REPORT_CONSTANTS } from '../facts/hardware-report.ts';
import * as paths from '../paths.ts';
import layoutAwk from './layout.awk';
import apt from './lib/apt.sh';
import attachedPods from './lib/attached-pods.sh';
import backupRetention from './lib/backup-retention.sh';
import backupSpace from './lib/backup-space.sh';
import certificates from './lib/certificates.sh';
import cgroups from './lib/cgroups.sh';
import clusterPaths from './lib/cluster-paths.sh';
import containerdRoot from './lib/containerd-root.sh';
import deleteTrees from './lib/delete.sh';
import describeProgram from './lib/describe-program.sh';
import endpoint from './lib/endpoint.sh';
import etcdDisk from './lib/etcd-disk.sh';
import etcdSandbox from './lib/etcd-sandbox.sh';
import findEtcd from './lib/find-etcd.sh';
import flannelAddress from './lib/flannel-address.sh';
import foreign from './lib/foreign.sh';
import hardwareReport from './lib/hardware-report.sh';
import hostFacts from './lib/host-facts.sh';
import hostSettings from './lib/host-settings.sh';
import innerInterfaces from './lib/inner-interfaces.sh';
import jobLock from './lib/job-lock.sh';
import jobRecord from './lib/job-record.sh';
import keptVolumes from './lib/kept-volumes.sh';
import kernel from './lib/kernel.sh';
import kubeletConnections from './lib/kubelet-connections.sh';
import kubeletSetting from './lib/kubelet-setting.sh';
import layout from './lib/layout.sh';
import lease from './lib/lease.sh';
import lock from './lib/lock.sh';
import lockHolder from './lib/lock-holder.sh';
import lockRecord from './lib/lock-record.sh';
import machineFiles from './lib/machine-files.sh';
import metrics from './lib/metrics.sh';
import movedPeers from './lib/moved-peers.sh';
import movingVolume from './lib/moving-volume.sh';
import originals from './lib/originals.sh';
import ownHost from './lib/own-host.sh';
import ownProcesses from './lib/own-processes.sh';
import peerTls from './lib/peer-tls.sh';
import podNetworks from './lib/pod-networks.sh';
import portHolders from './lib/port-holders.sh';
import privateVolumes from './lib/private-volumes.sh';
import programs from './lib/programs.sh';
import reboot from './lib/reboot.sh';
import removeCilium from './lib/remove-cilium.sh';
import renew from './lib/renew.sh';
import repair from './lib/repair.sh';
import retentionRule from './lib/retention-rule.sh';
import setDataAside from './lib/set-data-aside.sh';
import standIns from './lib/stand-ins.sh';
import stopProgram from './lib/stop-program.sh';
import sync from './lib/sync.sh';
import syncDisks from './lib/sync-disks.sh';
import systemd from './lib/systemd.sh';
import unmount from './lib/unmount.sh';
import unpack from './lib/unpack.sh';
import vrrp from './lib/vrrp.sh';

/** Three heartbeats may be lost on a poor connection before another operator may take the lock. */
export const LOCK_STALE_SECONDS = 45;

/** What every script can use, besides its own constants. */
const CONSTANTS: ScriptConstants = {
  ...paths,
  ...REPORT_CONSTANTS,
  BINARIES_STAMP,
  PINNED_LABEL,
  LAYOUT_AWK: layoutAwk.replace(/^ *#.*\n/gm, ''),
  LOCK_STALE_SECONDS,
  READ_AT_START: Object.entries(NEEDS_RESTART_TO_RELOAD)
    .map((words) => words.join(' '))
    .join('\n'),
};
const LIBRARY: Readonly<Record<string, string>> = {
  'backup-retention': backupRetention,
  'backup-space': backupSpace,
  apt,
  'attached-pods': attachedPods,
  certificates,
  cgroups,
  'cluster-paths': clusterPaths,
  'containerd-root': containerdRoot,
  delete: deleteTrees,
  'describe-program': describeProgram,
  endpoint,
  'etcd-disk': etcdDisk,
  'etcd-sandbox': etcdSandbox,
  'find-etcd': findEtcd,
  'flannel-address': flannelAddress,
  foreign,
  'hardware-report': hardwareReport,
  'host-facts': hostFacts,
  'host-settings': hostSettings,
  'inner-interfaces': innerInterfaces,
  'job-lock': jobLock,
  'job-record': jobRecord,
  'kept-volumes': keptVolumes,
  kernel,
  'kubelet-connections': kubeletConnections,
  'kubelet-setting': kubeletSetting,
  layout,
  lease,
  lock,
  'lock-holder': lockHolder,
  'lock-record': lockRecord,
  'machine-files': machineFiles,
  metrics,
  'moved-peers': movedPeers,
  'moving-volume': movingVolume,
  originals,
  'own-host': ownHost,
  'own-processes': ownProcesses,
  'peer-tls': peerTls,
  'pod-networks': podNetworks,
  'private-volumes': privateVolumes,
  'port-holders': portHolders,
  programs,
  reboot,
  'remove-cilium': removeCilium,
  renew,
  repair,
  'retention-rule': retentionRule,
  'set-data-aside': setDataAside,
  'stand-ins': standIns,
  'stop-program': stopProgram,
  sync,
  'sync-disks': syncDisks,
  systemd,
  unmount,
  unpack,
  vrrp,
};

/** Scripts write a timeout as `$((5 * TIME_FACTOR))`. Commands on machines get the variable (machines/commands.ts). */
const GIVEN_FACTOR = `\${${TIME_FACTOR_VARIABLE}:-1}`;

export type ScriptConstants = Readonly<Record<string, string | number>>;

interface RunsCommands {
  exec(ctx: Context, argv: readonly string[], options?: ExecOptions): Promise<ExecResult>;
}

/** Runs a script, and throws like Machine.exec. A script with constants of its own comes from renderScript. */
export async function runScript(
  ctx: Context,
  machine: RunsCommands,
  script: string,
  args: readonly string[] = [],
  options?: ExecOptions,
): Promise<ExecResult & { readonly records: Records }> {
  const result = await machine.exec(ctx, scriptArgv(script, args), options);
  // Most callers ask for no records, and some outputs are large.
  return { ...result, records: (kind) => recordsOf(result.stdout)(kind) };
}

/** The command that runScript runs: for Machine.open, for this host, and behind wrappers such as `timeout`. */
export function scriptArgv(script: string, args: readonly string[] = []): readonly string[] {
  return shellArgv(renderScript(script), args);
}

/**
 * A script as it runs on a machine, in one file: a line such as `. lib/lock.sh` becomes that file's text. Below the
 * first comment come the constants that the script uses, and `set -u`. `library`: more files for such lines.
 * A second rendering changes nothing.
 */
export function renderScript(
  text: string,
  constants: ScriptConstants = {},
  library: Readonly<Record<string, string>> = {},
): string {
  const { head, body, used, common } = parseScript(withLibrary(text, library, new Set()));
  const assignments = Object.entries({ ...common, ...constants })
    .filter(([name]) => used.has(name))
    .map(([name, value]) => `${name}=${shellQuote(String(value))}\n`);
  return head + assignments.join('') + body;
}

/** A script that passes its arguments to a function of scripts/lib. Without `name`, the first argument names it. */
export function libraryCall(file: string, name = ''): string {
  return renderScript(`# name: ${name || file}\n. lib/${file}.sh\n${name} "$@"\n`);
}

/** The variables in capitals that shell code reads: `$NAME`, `${NAME}`, and `NAME` in arithmetic. */
export function capitalsIn(code: string): ReadonlySet<string> {
  const expanded = code.match(/(?<=\$(?:\{#?)?)[A-Z][A-Z0-9_]+/g) ?? [];
  const arithmetic = code.match(/\(\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)\)/g) ?? [];
  return new Set([...expanded, ...arithmetic.flatMap((sum) => sum.match(/(?<![\w%-])[A-Z][A-Z0-9_]+\b/g) ?? [])]);
}

/** The assignments that a rendering has put before `set -u`, as shellQuote writes them. */
const RENDERED_CONSTANTS = /^([A-Z][A-Z0-9_]+=('[^']*'|\\'|[^\s'\\])+\n)+set -[a-z]*u/;

/** A plan renders the same scripts for every machine. */
const parseScript = memoizeByText((text) => {
  const source = text.replace(/^ *# shellcheck .*\n/gm, '');
  const whole = source.replaceAll(' * TIME_FACTOR))', () => ` * ${GIVEN_FACTOR}))`);
  const head = /^(#.*\n)*/.exec(whole)?.[0] ?? '';
  const body = whole.slice(head.length);
  if (RENDERED_CONSTANTS.test(body)) return { head, body, used: new Set<string>(), common: {} };
  const used = capitalsIn(body);
  const common = Object.fromEntries(Object.entries(CONSTANTS).filter(([name]) => used.has(name)));
  return { head, body: /^set -[a-z]*u/.test(body) ? body : `set -u\n${body}`, used, common };
});

/** Files of the library may need each other. Each is included once. */
function withLibrary(text: string, library: Readonly<Record<string, string>>, included: Set<string>): string {
  return text.replace(/^\. lib\/([\w-]+)\.sh\n/gm, (line, name: string) => {
    const file = library[name] ?? LIBRARY[name];
    if (file === undefined) return line;
    if (included.has(name)) return '';
    included.add(name);
    return `\n${withLibrary(file, library, included)}`;
  });
}

/** A rendered script as a file on a machine: with numbers for its timeouts, and without the name that commands need. */
export function installedScript(script: string, scale: (timeout: number) => number): string {
  return script
    .replace(/^# name: .*\n/m, '')
    .replace(/\$\(\((\d+) \* (\$\{[^}]+\})\)\)/g, (whole, timeout, factor) =>
      factor === GIVEN_FACTOR ? String(scale(Number(timeout))) : whole,
    );
}
