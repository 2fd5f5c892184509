// Which connections a change adds. Only those can make `up` refuse, and only in an intact cluster. Pure.
import { isCurrent } from '../../change/endpoint/addresses.ts';
import { addressOfUrl } from '../../cluster/addons/api-users.ts';
import type { Connection } from '../../cluster/connections/required.ts';
import { isWorkerToPromote } from '../../cluster/view/kubeadm-joins.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { ifPresent, isUnread } from '../../core/reading.ts';
import { hasLoadedFirewall } from '../../node/network/network.ts';
import { isOurs } from '../../spec/owners.ts';
import { loadBalancers, type MachineSpec } from '../../spec/types.ts';
import { type MachineCheckInput, type MachineProblem, reachableMachines } from './types.ts';

interface Growth {
  /** False if the change adds no connection. */
  readonly isGrowing: boolean;
  /** A new host, or a worker as a control plane. */
  readonly isJoining: boolean;
  readonly isPromoting: boolean;
  readonly isEndpointNew: boolean;
  isAdded(connection: Connection): boolean;
  /** quorate's own firewall drops it until the change has begun, so a probe would show nothing. */
  isMasked(connection: Connection): boolean;
  stateOf(blocked: readonly Connection[]): MachineProblem['state'];
}

export const growthOf: (input: MachineCheckInput) => Growth = memoizeByObject((input): Growth => {
  const { spec, observed } = input;
  const seen = reachableMachines(input);
  const read = { ...observed, kube: ifPresent(observed.kube) };
  const fresh = new Set(seen.flatMap(({ machine, isNew }) => (isNew ? machine.name : [])));
  const promoted = new Set(seen.flatMap(({ machine }) => (isWorkerToPromote(spec, read, machine) ? machine.name : [])));
  const isEndpointNew = changesEndpoint(input);
  const isAdded = ({ kind, from, to }: Connection): boolean => {
    if (fresh.has(from.name) || fresh.has(to.name)) return true;
    if (isEndpointNew && (kind === 'endpoint' || kind === 'vrrp')) return true;
    const ends = { api: [to], endpoint: [to], kubelet: [from], etcd: [from, to], vrrp: [from, to], nodes: [] }[kind];
    return ends.some(({ name }) => promoted.has(name));
  };
  const hasOldFirewall = (machine: MachineSpec) =>
    isOurs(spec, 'host') &&
    !fresh.has(machine.name) &&
    !hasLoadedFirewall(spec, machine, observed.machines[machine.name]?.facts);
  return {
    isGrowing: fresh.size + promoted.size > 0 || isEndpointNew,
    isJoining: fresh.size + promoted.size > 0,
    isPromoting: promoted.size > 0,
    isEndpointNew,
    isAdded,
    isMasked: ({ kind, from, to }) =>
      hasOldFirewall(to) &&
      (kind === 'vrrp' ||
        (kind === 'etcd' && promoted.has(from.name)) ||
        (kind !== 'api' && kind !== 'endpoint' && fresh.has(from.name))),
    stateOf: (blocked) => (blocked.some(isAdded) && !needsRepair(input) ? 'failed' : 'warning'),
  };
});

/** The cluster is down, has lost a member, an API server, its endpoint or most nodes, or is replacing a member. */
export function needsRepair({ spec, observed }: MachineCheckInput): boolean {
  const view = clusterView(spec, observed);
  if (view.life !== 'running') return view.life === 'down';
  if (isUnread(observed.kube)) return true;
  const { voters } = view.votes;
  const recorded = observed.kube?.record?.machines.filter((machine) => runsEtcd(spec, machine)) ?? [];
  const nodes = observed.kube?.nodes ?? [];
  const planes = nodes.filter(({ roles }) => roles.includes('control-plane'));
  return (
    2 * nodes.filter(({ ready }) => !ready).length > nodes.length ||
    (loadBalancers(spec).length > 0 && observed.vipHolders?.length === 0 && !changesEndpoint({ spec, observed })) ||
    voters.some(({ up }) => !up) ||
    (voters.length % 2 === 0 && recorded.length > voters.length) ||
    planes.some(({ name }) => observed.apiServers?.some(({ machine, ready }) => machine === name && !ready))
  );
}

/** No load balancer serves it yet, and no kubeconfig has it. */
function changesEndpoint(input: MachineCheckInput): boolean {
  const inUse = reachableMachines(input).flatMap(({ facts: { endpoint } }) =>
    endpoint ? [...endpoint.served, ...Object.values(endpoint.servers).map(addressOfUrl)] : [],
  );
  return inUse.length > 0 && !inUse.some((address) => isCurrent(input.spec, address));
}
