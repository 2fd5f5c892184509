// Machines that are in the cluster and no longer in cluster.yaml.

import { ifPresent, isPresent } from '../../core/reading.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { clusterBackend } from '../backend.ts';
import { peerAddress } from '../etcd/members.ts';
import type { Observation } from '../observed.ts';

/**
 * Machines to remove, according to the cluster record. Without a record: etcd members that are not in cluster.yaml.
 * Nodes that were joined by hand are left alone, and so is every machine of an adopted cluster.
 */
export function leavingMachines(spec: ClusterSpec, observed: Observation): readonly MachineSpec[] {
  const named = new Set(spec.machines.map(({ name }) => name));
  const managed = clusterBackend(spec).managedMachines(observed.kube);
  if (managed !== undefined) return managed.filter(({ name }) => !named.has(name));
  const addresses = new Set(spec.machines.map(({ address }) => address));
  const strangers = (ifPresent(observed.etcd)?.members ?? []).flatMap((member) => {
    const address = peerAddress(member);
    return addresses.has(address) || named.has(member.name) ? [] : [{ name: member.name, address }];
  });
  return strangers.map(({ name, address }) => strayMachine(spec, name, address));
}

/** The leaving machines that may be removed now. Without the record, an unnamed member may not be quorate's. */
export function removableMachines({ leaving, kube }: Pick<Observation, 'leaving' | 'kube'>): readonly MachineSpec[] {
  if (!isPresent(kube)) return [];
  const recorded = kube.record?.machines.map(({ name }) => name);
  return recorded === undefined ? leaving : leaving.filter(({ name }) => recorded.includes(name));
}

/** A machine that is known only from its etcd member. It is reached like the first machine. */
function strayMachine(spec: ClusterSpec, name: string, address: string): MachineSpec {
  const { driver = 'local', ssh } = spec.machines[0] ?? {};
  return {
    name: name === '' ? address : name,
    role: spec.etcd.topology === 'external' ? 'etcd' : 'control-plane',
    address,
    labels: {},
    taints: [],
    driver,
    ...(ssh === undefined ? {} : { ssh: { ...ssh, host: address } }),
  };
}
