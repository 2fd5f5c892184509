import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import { requireLevel } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Retirement, retireSteps } from '../lifecycle/retire.ts';
import type { Phase } from '../plan/step.ts';
import { backendOf } from './backends.ts';

/** Removes one machine that is in cluster.yaml, for `machine replace` and `reset`. */
export function retireMachine(name: string, title: string, why: string, isReplaced = false): Phase {
  return {
    id: 'retire-machine',
    title,
    retires: name,
    // Without the API, the machine would be wiped undrained, and its volumes would not be named.
    needs: 'cluster',
    precheck: async (ctx, { fleet }, observed) => {
      const machine = findByName(fleet.spec.machines, name);
      if (machine) await backendOf(fleet.spec).refuseLastKeys(ctx, fleet, fleet.spec, observed, machine);
    },
    plan: (spec, observed) => {
      const machine = findByName(spec.machines, name);
      if (machine === undefined) return [];
      const backend = backendOf(spec);
      const first = backend.beforeRetiring(spec, observed, machine);
      return [...first, ...retireSteps(spec, observed, backend, { machine, why, isReplaced })];
    },
  };
}

/** Throws ADOPTED_CLUSTER, ETCD_UNAVAILABLE. */
export function retirePhase(spec: ClusterSpec, observed: Observation, title: string, retirement: Retirement): Phase {
  const { name } = retirement.machine;
  requireLevel(spec, 'manage', `removing ${name}`);
  refuseWithoutEtcd(observed, name);
  return retireMachine(name, title, retirement.why, retirement.isReplaced);
}

/** The cluster as it will be without the machine. */
export function withoutMachine<O extends Observation>(
  spec: ClusterSpec,
  observed: O,
  name: string,
  isMade: boolean,
): O {
  const { member } = clusterView(spec, observed).machine(name);
  const seen = observed.machines[name];
  const gone = isMade || seen === undefined ? { name, state: 'absent' as const } : { name, state: seen.state };
  return {
    ...observed,
    machines: { ...observed.machines, [name]: gone },
    apiServers: observed.apiServers.map((server) => (server.machine === name ? { ...server, ready: false } : server)),
    vipHolders: observed.vipHolders.filter((holder) => holder !== name),
    ...(isPresent(observed.etcd)
      ? { etcd: { ...observed.etcd, members: observed.etcd.members.filter(({ id }) => id !== member?.id) } }
      : {}),
    ...(isPresent(observed.kube)
      ? { kube: { ...observed.kube, nodes: observed.kube.nodes.filter((node) => node.name !== name) } }
      : {}),
  };
}

/** No machine can leave or join while etcd is unreachable. Throws ETCD_UNAVAILABLE. */
export function refuseWithoutEtcd(observed: Observation, name: string): void {
  if (isPresent(observed.etcd)) return;
  throw new QuorateError('ETCD_UNAVAILABLE', `${name} cannot leave the cluster: etcd does not answer`, {
    hint: 'start a majority of the etcd members first; quorate status shows which are down',
  });
}
