// Which nodes decide whether Kubernetes evicts the pods of lost nodes (docs/adr/0028-evictions.md).
import { type ClusterSpec, isNode, type MachineSpec } from '../types.ts';

/** Kubernetes evicts nothing while all nodes without this label are down. */
export const EXCLUDE_DISRUPTION = 'node.kubernetes.io/exclude-disruption';
/** On control planes, in seconds: tells `assess` about the hold. */
export const TAINT_HOLD_LABEL = 'quorate/taint-hold-seconds';
/** Nodes that get their NoExecute taint each second, in each zone. Upstream has 0.1. */
export const EVICTION_RATE = 5;

/** The controller manager marks 100 pods a second as not ready, so this covers about 50 pods on each node. */
const HOLD = { seconds: 10, forNodes: 20 };

interface Settings {
  readonly applicationFailover?: string | undefined;
  readonly timeFactor?: number | undefined;
}

export function runsOrdinaryPods({ role, takesWorkloads, taints }: MachineSpec): boolean {
  const isClosed = taints.some(
    ({ key, effect }) => key === 'node-role.kubernetes.io/control-plane' && effect !== 'PreferNoSchedule',
  );
  return role === 'worker' || (takesWorkloads === true && !isClosed);
}

/** Gives each control plane its `eviction`. */
export function withEvictionRules(machines: readonly MachineSpec[], settings: Settings): readonly MachineSpec[] {
  if (settings.applicationFailover !== 'fast' || machines.filter(isNode).length < 2) return machines;
  const open = machines.filter(runsOrdinaryPods);
  const workers = open.filter(({ role }) => role === 'worker');
  // If these workers vanish together, the control planes are the minority, and no single zone explains it.
  const workersDecide = workers.length > open.length / 2 && new Set(workers.map(({ zone }) => zone)).size > 1;
  const steps = Math.max(1, Math.ceil(open.length / HOLD.forNodes));
  const holdSeconds = Math.round(HOLD.seconds * steps * (settings.timeFactor ?? 1));
  return machines.map((machine) => {
    if (machine.role !== 'control-plane') return machine;
    const isExcluded = workersDecide || !open.includes(machine);
    return { ...machine, eviction: { holdSeconds, ...(isExcluded ? { isExcluded } : {}) } };
  });
}

export function evictionLabels({ eviction }: MachineSpec): Readonly<Record<string, string>> {
  if (eviction === undefined) return {};
  return { [TAINT_HOLD_LABEL]: String(eviction.holdSeconds), ...(eviction.isExcluded && { [EXCLUDE_DISRUPTION]: '' }) };
}

/** Undefined: the cluster has Kubernetes' own rules. */
export function taintHoldSeconds({ machines }: Pick<ClusterSpec, 'machines'>): number | undefined {
  return machines.find(({ eviction }) => eviction !== undefined)?.eviction?.holdSeconds;
}

export function withoutEviction({ eviction: _, ...machine }: MachineSpec): MachineSpec {
  return machine;
}

/** A cluster from before these rules is healthy without them, until `up` has recorded them. */
export function withRecordedRules(spec: ClusterSpec, record: Pick<ClusterSpec, 'machines'> | undefined): ClusterSpec {
  const isOlder = record !== undefined && taintHoldSeconds(record) === undefined;
  return isOlder && taintHoldSeconds(spec) !== undefined
    ? { ...spec, machines: spec.machines.map(withoutEviction) }
    : spec;
}
