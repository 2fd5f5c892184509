// Nodes that people joined with `kubeadm join`. quorate has no access to their machines.

import { memoizeByObject } from '../../core/per-object.ts';
import { isUnread } from '../../core/reading.ts';
import { parseIPv4 } from '../../spec/network/cidr.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { clusterBackend } from '../backend.ts';
import type { Observation } from '../observed.ts';

/**
 * Nodes that are in neither cluster.yaml nor the cluster record, as workers. Kubelets report their own addresses, so a
 * node that claims an address of the cluster is ignored. While the API cannot be read: the other machines that the
 * control planes last admitted, so that no firewall closes for a node that may still run pods.
 */
export function manuallyJoinedNodes(spec: ClusterSpec, observed: Membership): readonly MachineSpec[] {
  return cachedManualNodes(observed)(spec);
}

type Membership = Pick<Observation, 'kube' | 'leaving' | 'machines'>;

/** Cached, because every machine's files depend on these nodes. */
const cachedManualNodes = memoizeByObject((observed: Membership) =>
  memoizeByObject((spec: ClusterSpec) => findManualNodes(spec, observed)),
);

function findManualNodes(spec: ClusterSpec, { kube, leaving, machines }: Membership): readonly MachineSpec[] {
  const recorded = isUnread(kube) ? [] : clusterBackend(spec).managedMachines(kube);
  if (kube === undefined || recorded === undefined) return [];
  const nodes = isUnread(kube) ? lastAdmitted(machines) : kube.nodes;
  const known = [...spec.machines, ...leaving, ...recorded];
  const names = new Set(known.map(({ name }) => name));
  const taken = new Set([spec.endpoint.vip, ...known.map(({ address }) => address)]);
  const driver = spec.machines[0]?.driver ?? 'ssh';
  return nodes
    .filter(({ name, address }) => !names.has(name) && !taken.has(address) && parseIPv4(address) !== undefined)
    .map(({ name, address }) => ({ name, role: 'worker', address, labels: {}, taints: [], driver }));
}

function lastAdmitted(machines: Observation['machines']): readonly Pick<MachineSpec, 'name' | 'address'>[] {
  const all = Object.values(machines).flatMap(({ facts }) => facts?.admitted ?? []);
  return [...new Map(all.map((one) => [one.name, one])).values()];
}
