// Settings of the kubelet that need more than a restart. Its CPU and memory managers keep their assignments in files,
// and it does not start with files of other settings (kubernetes.io, "Control CPU Management Policies on the Node").

import { isDeepStrictEqual } from 'node:util';
import { parseDocument } from 'yaml';
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { KUBELET_CONFIG_PATH, kubelet, kubeletConfiguration } from '../../node/kubelet/kubelet.ts';
import { versionOn } from '../../spec/settings/held-workers.ts';
import { isOlderMinor } from '../../spec/versions/versions.ts';
import { ownValue } from '../../spec/yaml/values.ts';
import { textOf } from '../files/changed-lines.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import { nodeVersion } from '../open/known-state.ts';
import type { MachineChange } from './machine-change.ts';

interface Manager {
  readonly file: string;
  readonly policy: string;
  /** The policy that assigns nothing. */
  readonly none: string;
  /** Kubelet fields that the state file also depends on, unless the policy is `none`. */
  readonly fields: readonly string[];
}

const MANAGERS: readonly Manager[] = [
  {
    file: '/var/lib/kubelet/cpu_manager_state',
    policy: 'cpuManagerPolicy',
    none: 'none',
    fields: ['cpuManagerPolicyOptions', 'reservedSystemCPUs', 'kubeReserved.cpu', 'systemReserved.cpu'],
  },
  {
    file: '/var/lib/kubelet/memory_manager_state',
    policy: 'memoryManagerPolicy',
    none: 'None',
    fields: ['reservedMemory'],
  },
];

export const STATE_FILES: readonly string[] = MANAGERS.map(({ file }) => file);

const CHECKPOINTS: readonly string[] = [
  ...STATE_FILES,
  ...['dra_manager', 'allocated_pods', 'actuated_pods', 'pod_status_manager'].map(
    (one) => `/var/lib/kubelet/${one}_state`,
  ),
];

/** These kubelets read each other's checkpoints (k8s.io/kubernetes, `state/checkpoint.go` of each manager). */
const COMPATIBLE = { oldest: 'v1.34.0', newest: 'v1.37.0' } as const;

/**
 * What a kubelet of version `to` would not start with. The others must stay: pods of DaemonSets keep their devices and
 * CPUs through a drain.
 */
export async function unreadableCheckpoints(
  ctx: Context,
  remote: Machine,
  from: string,
  to: string,
): Promise<readonly string[]> {
  if (!isOlderMinor(to, from)) return [];
  if (isOlderMinor(to, COMPATIBLE.oldest) || isOlderMinor(COMPATIBLE.newest, from)) return CHECKPOINTS;
  // With the gate PodLevelResourceManagers, v1.36 writes another checksum, and nothing in the file shows that.
  if (from.startsWith('v1.36.')) return STATE_FILES;
  const states = await Promise.all(STATE_FILES.map((file) => remote.readFile(ctx, file)));
  // The older format, which v1.37 embeds, lacks the assignments of whole pods.
  return STATE_FILES.filter((_, index) => Buffer.from(states[index] ?? '').includes('podEntries'));
}

/** Fields whose changes do not apply to running pods (admission, cgroups, IDs, logs), with their upstream defaults. */
const NEED_A_DRAIN: Readonly<Record<string, unknown>> = {
  topologyManagerPolicy: 'none',
  topologyManagerScope: 'container',
  topologyManagerPolicyOptions: {},
  cgroupsPerQOS: true,
  cgroupRoot: '',
  'userNamespaces.idsPerPod': 65_536,
  'memorySwap.swapBehavior': 'NoSwap',
  podLogsDir: '/var/log/pods',
};

export interface KubeletReset {
  /** Changed fields that need a drain. */
  readonly fields: readonly string[];
  /** State files to remove while the kubelet is stopped. */
  readonly files: readonly string[];
}

interface KubeletOnMachine {
  readonly config: unknown;
  /** By path. Absent: no such file. */
  readonly states: Readonly<Record<string, string | undefined>>;
}

export async function findKubeletReset(
  ctx: Context,
  remote: Machine,
  input: FileGroupInput,
  { parts, isResumed }: MachineChange,
): Promise<KubeletReset> {
  if (!parts.some(({ component }) => component === kubelet)) return { fields: [], files: [] };
  const reset = await readKubeletReset(ctx, remote, input, isResumed);
  const { spec, observed, machine } = input;
  const newer = await unreadableCheckpoints(
    ctx,
    remote,
    nodeVersion(observed, machine.name) ?? '',
    versionOn(spec, machine),
  );
  return { ...reset, files: [...new Set([...reset.files, ...newer])] };
}

/** Reads the machine, because files and flags may have been changed by hand. */
export async function readKubeletReset(
  ctx: Context,
  remote: Machine,
  { spec, machine, facts }: FileGroupInput,
  isResumed: boolean,
): Promise<KubeletReset> {
  const read = async (path: string) => {
    const content = await remote.readFile(ctx, path);
    return content === undefined ? undefined : (textOf(content) ?? '');
  };
  const [text = '', ...states] = await Promise.all([KUBELET_CONFIG_PATH, ...STATE_FILES].map(read));
  const document = parseDocument(text);
  const now = {
    config: document.errors.length === 0 ? document.toJS() : undefined,
    states: Object.fromEntries(STATE_FILES.map((file, index) => [file, states[index]])),
  };
  return kubeletReset(now, kubeletConfiguration(spec, machine, facts), isResumed);
}

/** `isResumed`: a killed run may have written the configuration already. */
export function kubeletReset({ config, states }: KubeletOnMachine, wanted: object, isResumed: boolean): KubeletReset {
  const at = (fields: unknown, name: string, unset?: unknown) => {
    const value = ownValue(fields, name.split('.'));
    return value === undefined || value === '' ? unset : value;
  };
  const differs = (name: string, unset?: unknown) =>
    !isDeepStrictEqual(at(config, name, unset), at(wanted, name, unset));
  const stale = MANAGERS.flatMap(({ file, policy, none, fields }) => {
    const state = states[file];
    if (state === undefined) return [];
    // Newer kubelets keep the state as JSON inside a JSON string.
    const inForce = /policyName\\?":\s*\\?"(\w+)/.exec(state)?.[1];
    if (inForce !== at(wanted, policy, none)) return [{ file, fields: [policy] }];
    const changed = inForce === none ? [] : fields.filter((name) => differs(name));
    return changed.length > 0 || (isResumed && inForce !== none) ? [{ file, fields: changed }] : [];
  });
  const drained = Object.entries(NEED_A_DRAIN).flatMap(([name, unset]) => (differs(name, unset) ? [name] : []));
  return { fields: [...stale.flatMap(({ fields }) => fields), ...drained], files: stale.map(({ file }) => file) };
}

/** Leaves the kubelet stopped: a running one would write the files again. */
export async function removeKubeletState(ctx: Context, remote: Machine, files: readonly string[]): Promise<void> {
  if (files.length === 0) return;
  await remote.exec(ctx, ['systemctl', 'stop', 'kubelet.service'], { timeoutMs: 120_000 });
  await remote.exec(ctx, ['rm', '-f', '--', ...files]);
}
