// Nodes that people joined with `kubeadm join`. quorate has no access to their machines.

import { memoizeByObject } from '../../core/per-object.ts';
import { parseIPv4 } from '../../spec/cidr.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { clusterBackend } from '../backend.ts';
import type { Observed } from './observed.ts';

/**
 * Nodes that are in neither cluster.yaml nor the cluster record, as workers. Kubelets report their own addresses, so a
 * node that claims an address of the cluster is ignored.
 */
export function manuallyJoinedNodes(spec: ClusterSpec, observed: Membership): readonly MachineSpec[] {
  return guestsOf(observed)(spec);
}

type Membership = Pick<Observed, 'kube' | 'leaving'>;

/** Cached, because every machine's files depend on these nodes. */
const guestsOf = memoizeByObject((observed: Membership) =>
  memoizeByObject((spec: ClusterSpec) => findGuests(spec, observed)),
);

function findGuests(spec: ClusterSpec, { kube, leaving }: Membership): readonly MachineSpec[] {
  const recorded = clusterBackend(spec).managedMachines(kube);
  if (kube === undefined || recorded === undefined) return [];
  const known = [...spec.machines, ...leaving, ...recorded];
  const names = new Set(known.map(({ name }) => name));
  const taken = new Set([spec.endpoint.vip, ...known.map(({ address }) => address)]);
  const driver = spec.machines[0]?.driver ?? 'ssh';
  return kube.nodes
    .filter(({ name, address }) => !names.has(name) && !taken.has(address) && parseIPv4(address) !== undefined)
    .map(({ name, address }) => ({ name, role: 'worker', address, labels: {}, taints: [], driver }));
}
