import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { isOurs, requireLevel } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { retireKubeadmMachine } from '../kubeadm/retire.ts';
import { refuseLosingLastCaCopy, retireSteps } from '../machine/retire-steps.ts';
import type { Phase } from '../step.ts';

/** Removes one machine that is in cluster.yaml, for `machine replace` and `reset`. */
export function retireMachine(name: string, title: string, why: string): Phase {
  return {
    id: 'retire-machine',
    title,
    retires: name,
    plan: (spec, observed) => {
      const machine = spec.machines.find((candidate) => candidate.name === name);
      return machine ? retireSteps(spec, observed, machine, why) : [];
    },
  };
}

/** The phase for this cluster. Throws ADOPTED_CLUSTER, ETCD_UNAVAILABLE, PKI_LAST_COPY. */
export function retirePhase(
  spec: ClusterSpec,
  observed: Observed,
  machine: MachineSpec,
  title: string,
  why: string,
): Phase {
  const { name } = machine;
  requireLevel(spec, 'manage', `removing ${name}`);
  refuseWithoutEtcd(observed, name);
  if (!isOurs(spec, 'control-plane')) return retireKubeadmMachine(name, title, why);
  refuseLosingLastCaCopy(spec, observed, machine);
  return retireMachine(name, title, why);
}

/** The cluster as it will be without the machine. */
export function withoutMachine(spec: ClusterSpec, observed: Observed, name: string, isMade: boolean): Observed {
  const { member } = clusterView(spec, observed).machine(name);
  const seen = observed.machines[name];
  const gone = isMade || seen === undefined ? { name, state: 'absent' as const } : { name, state: seen.state };
  return {
    ...observed,
    machines: { ...observed.machines, [name]: gone },
    apiServers: observed.apiServers.map((server) => (server.machine === name ? { ...server, ready: false } : server)),
    vipHolders: observed.vipHolders.filter((holder) => holder !== name),
    ...(observed.etcd
      ? { etcd: { ...observed.etcd, members: observed.etcd.members.filter(({ id }) => id !== member?.id) } }
      : {}),
    ...(observed.kube
      ? { kube: { ...observed.kube, nodes: observed.kube.nodes.filter((node) => node.name !== name) } }
      : {}),
  };
}

/** No machine can leave or join while etcd is unreachable. Throws ETCD_UNAVAILABLE. */
export function refuseWithoutEtcd(observed: Observed, name: string): void {
  if (observed.etcd !== undefined) return;
  throw new QuorateError('ETCD_UNAVAILABLE', `${name} cannot leave the cluster: etcd does not answer`, {
    hint: 'start a majority of the etcd members first; quorate status shows which are down',
  });
}
