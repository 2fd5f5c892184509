// The state of each machine, as the topology labels it.
import type { ClusterState } from '../../monitor/picture.ts';

type Status = ClusterState['status'];
type MachineRow = Status['machines'][number];

/** off: down or not ready. */
export type ComponentState = 'active' | 'standby' | 'off' | 'unknown';

export interface ComponentModel {
  readonly name: 'API server' | 'controller-manager' | 'scheduler' | 'etcd';
  readonly state: ComponentState;
  /** `ready`, `leads`, `follower`. */
  readonly word: string;
}

/** A control plane, or a machine of external etcd. */
export interface ControlPlaneModel {
  readonly name: string;
  readonly zone: string;
  readonly address: string;
  /** `switched off`; absent while the machine runs. */
  readonly down?: string;
  readonly parts: readonly ComponentModel[];
}

const DOWN: Readonly<Record<MachineRow['state'], string | undefined>> = {
  running: undefined,
  stopped: 'switched off',
  absent: 'not created yet',
  unreachable: 'unreachable',
};

/** Undefined while the machine runs. */
export function downLabel({ state }: Pick<MachineRow, 'state'>): string | undefined {
  return DOWN[state];
}

/** The machines of a role, sorted by zone. */
export function controlPlaneModels(status: Status, role: 'control-plane' | 'etcd'): readonly ControlPlaneModel[] {
  const isExternal = status.machines.some((machine) => machine.role === 'etcd');
  const rows = status.machines.filter((machine) => machine.role === role);
  const planes = rows.map((machine) => {
    const down = downLabel(machine);
    return {
      name: machine.name,
      zone: machine.zone ?? '',
      address: machine.address,
      down,
      parts: [
        ...(role === 'etcd'
          ? []
          : [
              apiPart(status, machine),
              leasePart(status, machine, 'controller-manager'),
              leasePart(status, machine, 'scheduler'),
            ]),
        ...(role === 'etcd' || !isExternal ? [etcdPart(status, machine)] : []),
      ],
    };
  });
  return planes.sort((a, b) => a.zone.localeCompare(b.zone));
}

function apiPart({ apiServers }: Status, machine: MachineRow): ComponentModel {
  const isReady = apiServers.find((server) => server.machine === machine.name)?.ready === true;
  return isReady
    ? { name: 'API server', state: 'active', word: 'ready' }
    : { name: 'API server', state: 'off', word: machine.state === 'running' ? 'not ready' : 'down' };
}

function leasePart({ leases }: Status, machine: MachineRow, name: 'controller-manager' | 'scheduler'): ComponentModel {
  if (machine.state !== 'running') return { name, state: 'off', word: 'down' };
  const lease = leases.find((candidate) => candidate.name === `kube-${name}`);
  if (lease === undefined) return { name, state: 'unknown', word: 'unknown' };
  return lease.holder === machine.name
    ? { name, state: 'active', word: 'leads' }
    : { name, state: 'standby', word: 'standby' };
}

function etcdPart({ etcd }: Status, machine: MachineRow): ComponentModel {
  const role = etcd.find((member) => member.name === machine.name)?.role;
  if (role === 'leader') return { name: 'etcd', state: 'active', word: 'leader' };
  // Without a leader there are no followers.
  if (role === 'follower' && etcd.every((member) => member.role !== 'leader'))
    return { name: 'etcd', state: 'unknown', word: 'no leader' };
  if (role === 'follower') return { name: 'etcd', state: 'standby', word: 'follower' };
  if (role === 'learner') return { name: 'etcd', state: 'unknown', word: 'learner' };
  if (role === 'down' || machine.state !== 'running') return { name: 'etcd', state: 'off', word: 'down' };
  return etcd.length === 0
    ? { name: 'etcd', state: 'unknown', word: 'no leader' }
    : { name: 'etcd', state: 'off', word: 'no member' };
}

export interface Balancer {
  readonly name: string;
  readonly holdsAddress: boolean;
  readonly isDown: boolean;
}

/** Empty if the load balancer is outside the cluster. */
export function balancersOf({ balancers, status }: ClusterState): readonly Balancer[] {
  const isRunning = new Map(status.machines.map(({ name, state }) => [name, state === 'running']));
  return balancers.map((name) => ({
    name,
    holdsAddress: status.endpoint.vipHolders.includes(name),
    isDown: isRunning.get(name) !== true,
  }));
}

export type WorkerState = 'ready' | 'cordoned' | 'down' | 'unknown';

/** Only strings, so that a tile can tell whether it has changed. */
export interface Worker {
  readonly name: string;
  readonly zone: string;
  readonly state: WorkerState;
  /** `Ready`, `Ready, cordoned`, `switched off`. */
  readonly word: string;
}

export function workersOf({ machines }: Status, unlisted: ClusterState['unlisted'] = []): readonly Worker[] {
  const others = unlisted.map(({ name, zone, ready, schedulable }) => {
    const worker = workerOf({ name, zone, schedulable, state: 'running', node: ready ? 'Ready' : 'NotReady' });
    return { ...worker, word: `${worker.word}, not in cluster.yaml` };
  });
  return [...machines.flatMap((machine) => (machine.role === 'worker' ? [workerOf(machine)] : [])), ...others];
}

function workerOf(machine: Omit<MachineRow, 'role' | 'address'>): Worker {
  const { name, zone = '', node, schedulable } = machine;
  const down = downLabel(machine);
  if (node === 'Ready' && down === undefined)
    return {
      name,
      zone,
      ...(schedulable ? { state: 'ready', word: 'Ready' } : { state: 'cordoned', word: 'Ready, cordoned' }),
    };
  if (node === 'unknown' && down === undefined) return { name, zone, state: 'unknown', word: 'node unknown' };
  return { name, zone, state: 'down', word: down ?? (node === 'absent' ? 'no node' : node) };
}
