// What is left when no repair is known for a machine: a reboot, then a rebuild. Each says what it costs.
// node-faults.ts puts the repair of a node between them.
import { backendOf } from '../../change/up/backends.ts';
import { isDeleted } from '../../change/volumes/removal.ts';
import { onMachine } from '../../cluster/advice/next-step.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { Observation } from '../../cluster/observed.ts';
import { drainActionFor, podName } from '../../cluster/pods/pods.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import type { ClaimedVolume } from '../../cluster/volumes/volumes.ts';
import { isPresent } from '../../core/reading.ts';
import { count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { hasLevel } from '../../spec/owners.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';

export interface LastResort {
  readonly action: 'reboot' | 'repair' | 'rebuild';
  /** Absent if it is not advised. `cost` then says why. */
  readonly command?: string;
  readonly cost: string;
}

/** What a node holds. */
export interface PodsAndVolumes {
  readonly pods: readonly V1Pod[];
  readonly volumes: readonly ClaimedVolume[];
}

/** True if the quorum gate would refuse to restart the machine. Pure. */
export function isVoteNeeded(spec: ClusterSpec, observed: Observation, name: string): boolean {
  const view = clusterView(spec, observed);
  return view.machine(name).member?.isUp === true && view.quorum.survives < 1 && view.quorum.voters > 1;
}

type Site = Pick<Fleet, 'spec' | 'provider'>;

/** Pure. */
export function reboot(site: Site, observed: Observation, machine: MachineSpec, held?: PodsAndVolumes): LastResort {
  const { name } = machine;
  const { node, member } = clusterView(site.spec, observed).machine(name);
  if (isVoteNeeded(site.spec, observed, name))
    return { action: 'reboot', cost: 'etcd needs the vote of its member; repair the other members first' };
  const isDrained = isPresent(observed.kube) && (node !== undefined || !isNode(machine));
  const plain = site.provider
    ? `quorate machine stop ${name} && quorate machine start ${name}`
    : onMachine(name, 'systemctl', 'reboot');
  const bare = (node?.ready && held?.pods.filter((pod) => drainActionFor(pod) === 'unmanaged').map(podName)) || [];
  const pods = held === undefined ? 'its pods' : count(movedPods(held), 'pod');
  const costs = [
    ...(isNode(machine) ? [isDrained && node?.ready ? `evicts ${pods}` : `restarts ${pods} without a drain`] : []),
    ...(member?.isUp ? ['etcd lacks one vote meanwhile'] : []),
    `keeps ${held?.volumes.length ? `the data of ${claims(held.volumes)}` : 'all data on its disk'}`,
    'resets routes, rules and mounts to those of its configuration',
  ];
  const first = `. First delete the pods without a controller, which are lost: ${abbreviateNames(bare)}`;
  return {
    action: 'reboot',
    command: isDrained ? `quorate machine reboot ${name}` : plain,
    cost: costs.join('; ') + (bare.length > 0 ? first : ''),
  };
}

/** Call it only with evidence against the machine. Pure. */
export function rebuild(fleet: Fleet, observed: Observation, machine: MachineSpec, held?: PodsAndVolumes): LastResort {
  const { spec } = fleet;
  const view = clusterView(spec, observed);
  const { facts, member } = view.machine(machine.name);
  const command = `quorate machine replace ${machine.name}`;
  const refused = (cost: string): LastResort => ({ action: 'rebuild', cost });
  if (!hasLevel(spec, 'manage')) return refused('that is for the tool that manages the cluster');
  if (held === undefined) return refused('its local volumes cannot be listed');
  if (member?.isUp && view.quorum.survives < 1) return refused('etcd needs the vote of its member');
  const deletes = backendOf(spec).wipe.deletes(fleet, facts);
  const lost = held.volumes.filter((volume) => isDeleted(volume, deletes));
  if (lost.length > 0) return refused(`it deletes the data of ${claims(lost)}; copy that off the machine first`);
  const costs = [
    deletes.includes('/') ? 'deletes its whole disk' : 'resets Kubernetes on it, but not its operating system',
    ...(isNode(machine) ? [`deletes ${count(movedPods(held), 'pod')}`] : []),
    ...(runsEtcd(spec, machine) ? ['replaces its etcd member'] : []),
    held.volumes.length === 0
      ? 'it has no local volume'
      : `keeps the data of ${claims(held.volumes)}, which a new operating system would not`,
  ];
  return { action: 'rebuild', command, cost: costs.join('; ') };
}

const movedPods = ({ pods }: PodsAndVolumes): number => pods.filter((pod) => drainActionFor(pod) !== 'skip').length;

function claims(volumes: readonly ClaimedVolume[]): string {
  const names = abbreviateNames(volumes.map(({ claim, size }) => `${claim} (${size})`));
  return `${volumes.length === 1 ? 'claim' : 'claims'} ${names}`;
}
