// A host on which all is well but for what a test says, and the checks of hosts by their ids.

import type { BundleOpener } from '../../../src/artifacts/bundle/open.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { Host, HostCommandResult } from '../../../src/doctor/host/host.ts';
import { HOST_CHECKS, runHostCheck } from '../../../src/doctor/host/index.ts';
import { CGROUP_SCRIPT } from '../../../src/doctor/host/kernel.ts';
import type { HostCheck } from '../../../src/doctor/host/types.ts';
import { demoSpec } from '../../../src/spec/init.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';

export const SPEC = demoSpec();
export const GIB = 1024 ** 3;

/** What differs from a host on which all is well. */
export interface HostSetup {
  readonly isRoot?: boolean;
  readonly files?: Readonly<Record<string, string>>;
  /** Standard output by the beginning of the command line; a command that is not here fails. */
  readonly commands?: Readonly<Record<string, string>>;
  readonly missing?: readonly string[];
  readonly freeBytes?: number;
  /** Addresses that answer. */
  readonly inUse?: readonly string[];
  /** Hosts of downloads that cannot be reached. */
  readonly cutOff?: RegExp;
  readonly go?: string;
}

const FILES: Readonly<Record<string, string>> = {
  '/proc/self/status': 'CapEff:\t000001ffffffffff\n',
  '/proc/self/mounts': 'sysfs /sys sysfs rw 0 0\n',
  '/proc/self/limits': 'Max open files            1024                 1048576              files\n',
  '/proc/meminfo': 'MemTotal:       16777216 kB\nMemAvailable:   15728640 kB\n',
  '/proc/cpuinfo': 'processor\t: 0\nprocessor\t: 1\n',
  '/proc/swaps': 'Filename Type Size Used Priority\n',
  '/proc/filesystems': 'nodev\tsysfs\nnodev\toverlay\n\text4\n',
  '/proc/sys/fs/inotify/max_user_instances': '128\n',
  '/etc/resolv.conf': 'nameserver 192.0.2.53\n',
};
export const ROUTE_TO_VIP = '[{"dst":"10.87.0.10","dev":"eth0"}]';
const COMMANDS: Readonly<Record<string, string>> = {
  'ip -4 -json route show':
    '[{"dst":"default","gateway":"192.0.2.1","dev":"eth0"},{"dst":"192.0.2.0/24","dev":"eth0","prefsrc":"192.0.2.7"}]',
  'ip -4 -json addr show': '[{"ifname":"eth0","addr_info":[{"local":"192.0.2.7"}]}]',
  unshare: '',
  [`sh -c ${CGROUP_SCRIPT} cgroup_facts`]: 'cgroup\tversion\tv2\n',
  'timedatectl show': 'yes\n',
  'nft list ruleset': '',
};

export function fakeHost(setup: HostSetup = {}): Host {
  const files: Record<string, string> = { ...FILES, ...setup.files };
  const commands: Record<string, string> = { ...COMMANDS, ...setup.commands };
  const run = async (_ctx: unknown, argv: readonly string[]): Promise<HostCommandResult> => {
    const line = argv.join(' ');
    const known = Object.keys(commands).find((start) => line.startsWith(start));
    if (known === undefined) return { exitCode: 1, stdout: '', stderr: '' };
    return { exitCode: 0, stdout: commands[known] ?? '', stderr: '' };
  };
  return {
    hasProc: true,
    isRoot: setup.isRoot ?? true,
    env: {},
    read: async (path) => files[path] || undefined,
    run,
    which: async (program) => (setup.missing?.includes(program) ? undefined : `/usr/bin/${program}`),
    answers: async (_ctx, address) => setup.inUse?.includes(address) ?? false,
    reach: async (_ctx, url) => (setup.cutOff?.test(url) ? `${new URL(url).host}: no connection` : undefined),
    go: async () => setup.go,
    freeBytes: async () => setup.freeBytes ?? 100 * GIB,
  };
}

function check(id: string): HostCheck {
  const found = HOST_CHECKS.find((candidate) => candidate.id === id);
  if (!found) throw new Error(`no check ${id}`);
  return found;
}

export const ask = (id: string, setup: HostSetup = {}, spec: ClusterSpec = SPEC, bundle?: BundleOpener) =>
  runHostCheck(silentContext(), check(id), { host: fakeHost(setup), spec, bundle });
