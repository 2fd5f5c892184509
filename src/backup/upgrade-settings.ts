// The settings that a cluster's components have after an upgrade, and the verdict of the new binaries on them.

import { someOf } from '../change/endpoint/addresses.ts';
import { bytesOf, KUBELET_DIR, readFiles } from '../change/kubeadm/host.ts';
import { KUBEADM_ETCD_FLAGS } from '../change/kubeadm/upgrade/etcd.ts';
import type { Observation } from '../cluster/observed.ts';
import { runsEtcd } from '../cluster/view/view.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { hasCode } from '../core/errors.ts';
import type { Fleet } from '../machines/fleet.ts';
import { etcdExtraFlags } from '../node/control-plane/etcd.ts';
import { apiServerExtraFlags } from '../node/control-plane/kube-apiserver.ts';
import { controllerManagerExtraFlags, schedulerExtraFlags } from '../node/control-plane/leader-elected.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { flagOf, type LayoutComponentName } from '../node/facts/layout.ts';
import { kubeletConfiguration } from '../node/kubelet/kubelet.ts';
import { isOurs } from '../spec/owners.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../spec/types.ts';
import {
  type Binary,
  type KubeletFiles,
  kubeletVerdict,
  NoAnswer,
  refusedGates,
  type Setting,
  unknownFlags,
} from './ask-components.ts';

const EXTRA_FLAGS = {
  etcd: etcdExtraFlags,
  'kube-apiserver': apiServerExtraFlags,
  'kube-controller-manager': controllerManagerExtraFlags,
  'kube-scheduler': schedulerExtraFlags,
} as const;

/** A component on one machine. */
export interface Instance {
  readonly machine: string;
  /** Absent if they could not be read. */
  readonly settings?: readonly Setting[];
  readonly files?: KubeletFiles;
}

export interface Upgraded {
  /** It has the new version. */
  readonly spec: ClusterSpec;
  readonly fleet: Fleet;
  readonly observed: Observation;
}

function asSettings(flags: Iterable<readonly [string, string | readonly string[]]>): Setting[] {
  return [...flags].flatMap(([flag, values]) => [values].flat().map((value) => [flag, value] as const));
}

export function instancesOf(
  ctx: Context,
  cluster: Upgraded,
  component: LayoutComponentName,
): Promise<readonly Instance[]> {
  const { spec, observed } = cluster;
  const machines = spec.machines.filter((one) =>
    component === 'kubelet' ? isNode(one) : component === 'etcd' ? runsEtcd(spec, one) : one.role === 'control-plane',
  );
  return mapLimit(machines, MACHINES_AT_ONCE, async (one): Promise<Instance> => {
    const machine = one.name;
    if (component !== 'kubelet' && isOurs(spec, 'control-plane'))
      return { machine, settings: asSettings(Object.entries(EXTRA_FLAGS[component](spec))) };
    const facts = observed.machines[machine]?.facts;
    const flags = facts?.layout.components[component]?.flags;
    if (facts === undefined || flags === undefined) return { machine };
    const settings = asSettings(flags).filter(([flag]) => !KUBEADM_ETCD_FLAGS.test(flag));
    if (component !== 'kubelet') return { machine, settings };
    return kubeletOn(ctx, cluster, one, facts, settings).catch((error: unknown) => {
      if (hasCode(error, 'MACHINE_UNREACHABLE', 'COMMAND_FAILED')) return { machine };
      throw error;
    });
  });
}

/** kubeadm v1.35 deletes this flag from its own file, and from no other. */
const PAUSE_FLAG = 'pod-infra-container-image';
const FLAGS_PATH = `${KUBELET_DIR}/kubeadm-flags.env`;

async function kubeletOn(
  ctx: Context,
  { spec, fleet }: Upgraded,
  machine: MachineSpec,
  facts: MachineFacts,
  running: readonly Setting[],
): Promise<Instance> {
  const configPath = facts.layout.node?.configFile;
  const directory = flagOf(facts.layout.components.kubelet, 'config-dir');
  const files = await readFiles(
    ctx,
    fleet.machine(machine.name),
    [FLAGS_PATH, configPath || [], directory || []].flat(),
  );
  const texts = new Map(files.map((file) => [file.path, bytesOf(file).toString()]));
  const config = isOurs(spec, 'kubelet')
    ? JSON.stringify(kubeletConfiguration(spec, machine, facts))
    : texts.get(configPath ?? '');
  if (configPath && config === undefined) return { machine: machine.name };
  const dropIns = [...texts.keys()].sort().filter((path) => path !== configPath && path.endsWith('.conf'));
  const isDeleted = spec.kubernetesVersion.startsWith('v1.35.') && texts.get(FLAGS_PATH)?.includes(`--${PAUSE_FLAG}`);
  const deleted = isDeleted ? running.find(([flag]) => flag === PAUSE_FLAG) : undefined;
  return {
    machine: machine.name,
    settings: running.filter((one) => one !== deleted),
    files: { config, dropIns: dropIns.map((path) => texts.get(path) ?? '') },
  };
}

/** Those of all machines, each once. */
export function settingsOf(instances: readonly Instance[]): Setting[] {
  return [...new Map(instances.flatMap(({ settings = [] }) => settings).map((one) => [one.join('='), one])).values()];
}

/** What the binary refuses. Throws NoAnswer, also if it refuses nothing and a machine was left out. */
export async function checkSettings(
  ctx: Context,
  component: LayoutComponentName,
  binary: Binary,
  instances: readonly Instance[],
  cautions: string[],
): Promise<readonly string[]> {
  const unknown = await unknownFlags(ctx, binary, settingsOf(instances));
  const [refused, ignored] = [new Map<string, string[]>(), new Map<string, string[]>()];
  for (const [index, { machine, settings = [], files }] of instances.entries()) {
    const add = (found: Map<string, string[]>, texts: readonly string[]): void => {
      for (const text of new Set(texts)) found.set(text, [...(found.get(text) ?? []), machine]);
    };
    add(
      refused,
      settings.flatMap(([flag]) => (unknown.includes(flag) ? `unknown flag --${flag}` : [])),
    );
    // etcd gets its gates when it starts.
    if (component.startsWith('kube-')) add(refused, await refusedGates(ctx, binary, settings));
    const verdict = files && (await kubeletVerdict(ctx, binary, index, settings, files));
    add(refused, verdict?.errors ?? []);
    add(ignored, verdict?.ignored ?? []);
  }
  const lines = (found: Map<string, string[]>) => [...found].map(([text, machines]) => `${text} (${someOf(machines)})`);
  cautions.push(...lines(ignored).map((field) => `the new kubelet ignores the field ${field}`));
  if (refused.size > 0) return lines(refused);
  const unread = instances.flatMap(({ machine, settings }) => (settings ? [] : machine));
  if (unread.length > 0) throw new NoAnswer(`its settings on ${someOf(unread)} could not be read`);
  return [];
}

/** These need no file and no other server, and the rehearsal does not set them itself. */
const TRIED: Readonly<Partial<Record<LayoutComponentName, RegExp>>> = {
  'kube-apiserver':
    /^(feature-gates|runtime-config|(enable|disable)-admission-plugins|allow-privileged|emulated-version|min-compatibility-version|tls-(cipher-suites|min-version)|service-node-port-range|storage-media-type|event-ttl|request-timeout|max-.*|default-.*|goaway-chance)$/,
  etcd: /^(feature-gates|auto-compaction-.*|cipher-suites|snapshot-count|max-(request-bytes|txn-ops))$/,
};

/** These admission plugins do not start without their configuration files. */
const NEEDS_FILE = /^(EventRateLimit|ImagePolicyWebhook)$/;

export function flagsToTry(component: LayoutComponentName, settings: readonly Setting[]): string[] {
  return settings.flatMap(([flag, value]) => {
    const items = value.split(',').filter((item) => !NEEDS_FILE.test(item));
    return TRIED[component]?.test(flag) ? `--${flag}=${items}` : [];
  });
}
