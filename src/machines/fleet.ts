import { QuorateError } from '../core/errors.ts';
import { isOurs } from '../spec/owners.ts';
import { type ClusterSpec, controlPlanes, type DriverKind, type MachineSpec } from '../spec/types.ts';
import { withDiscoveredEtcdctl } from './etcdctl.ts';
import type { Machine, MachineDriver, MachineProvider } from './machine.ts';

/** The machines of a cluster. */
export interface Fleet {
  readonly spec: ClusterSpec;
  /** Machines that are still in the cluster, but no longer in the specification. */
  readonly leaving: readonly MachineSpec[];
  /** Machines whose owner allows quorate to delete another cluster's data there (`--wipe-foreign`). */
  readonly wipeForeign: readonly string[];
  /** Machines of the specification, then leaving ones. */
  readonly machines: readonly MachineSpec[];
  /** Throws MACHINE_NOT_FOUND. */
  machine(name: string): Machine;
  /** Only for machines that quorate creates. */
  readonly provider?: MachineProvider;
  /** Machines that are being removed come last. */
  readonly controlPlanes: readonly Machine[];
}

/** The specification plus the machines being removed, which the other machines must accept until they are gone. */
export function withLeavingMachines(spec: ClusterSpec, leaving: readonly MachineSpec[]): ClusterSpec {
  return leaving.length === 0 ? spec : { ...spec, machines: [...spec.machines, ...leaving] };
}

/** All machines of a cluster have the same driver. Throws MACHINE_NOT_FOUND for unknown names in `wipeForeign`. */
export function createFleet(
  spec: ClusterSpec,
  driverOf: (kind: DriverKind) => MachineDriver,
  leaving: readonly MachineSpec[] = [],
  wipeForeign: readonly string[] = [],
): Fleet {
  const all = withLeavingMachines(spec, leaving);
  const open = (machine: MachineSpec): Machine => {
    const reached = driverOf(machine.driver).machine(spec, machine);
    return isOurs(spec, 'etcd') ? reached : withDiscoveredEtcdctl(reached);
  };
  const machines = new Map(all.machines.map((machine) => [machine.name, open(machine)]));
  const machine = (name: string): Machine => {
    const found = machines.get(name);
    if (found) return found;
    const known = [...machines.keys()].join(', ');
    throw new QuorateError('MACHINE_NOT_FOUND', `cluster ${spec.name} has no machine "${name}"; it has ${known}`);
  };
  for (const name of wipeForeign) machine(name);
  const [first] = all.machines;
  return {
    spec,
    leaving,
    wipeForeign,
    machines: all.machines,
    machine,
    controlPlanes: controlPlanes(all).map(({ name }) => machine(name)),
    provider: first && driverOf(first.driver).provider,
  };
}

/** Stretches the pause of a poll whose cost grows with the number of machines, up to ten times. */
export function pauseFor({ machines }: Pick<Fleet, 'machines'>, pauseMs: number): number {
  return pauseMs * Math.min(10, Math.max(1, machines.length / 7));
}
