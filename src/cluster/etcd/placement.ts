// Matches the members of an adopted cluster to machines: their names and peer addresses can differ. Pure.

import type { MachineFacts } from '../../node/facts/facts.ts';
import { flagOf } from '../../node/facts/layout.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { isMemberAt } from './members.ts';
import type { ObservedEtcd, ObservedMember } from './types.ts';

type Seen = Readonly<Record<string, { readonly facts?: MachineFacts } | undefined>>;

/** Gives each member on a machine of cluster.yaml that machine's name and address. Idempotent. */
export function placeMembers(spec: ClusterSpec, etcd: ObservedEtcd, seen: Seen = {}): ObservedEtcd {
  const tests: readonly ((member: ObservedMember, machine: MachineSpec) => boolean)[] = [
    ({ peerURLs }, { name }) => peerURLs.some((url) => seen[name]?.facts?.layout.member?.peerUrls.includes(url)),
    (member, { address }) => isMemberAt(member, address),
    ({ clientURLs }, { address }) => isMemberAt({ peerURLs: clientURLs }, address),
    // A machine that is off cannot tell its other addresses.
    (member, { name }) => seen[name]?.facts === undefined && [name, name.split('.')[0]].includes(member.name),
  ];
  const placed = new Map<ObservedMember, MachineSpec>();
  for (const test of tests) {
    for (const member of etcd.members.filter((one) => !placed.has(one))) {
      const taken = [...placed.values()];
      const machine = spec.machines.find((one) => !taken.includes(one) && test(member, one));
      if (machine !== undefined) placed.set(member, machine);
    }
  }
  return { ...etcd, members: etcd.members.map((member) => withQuota(onMachine(member, placed.get(member)), seen)) };
}

/** etcd's own default. Before 3.6, a member does not report its quota. */
const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;

function withQuota(member: ObservedMember, seen: Seen): ObservedMember {
  const { status, name } = member;
  if (status === undefined || status.quotaBytes !== undefined) return member;
  const quota = Number(flagOf(seen[name]?.facts?.layout.components.etcd, 'quota-backend-bytes'));
  return { ...member, status: { ...status, quotaBytes: quota > 0 ? quota : DEFAULT_QUOTA_BYTES } };
}

function onMachine(member: ObservedMember, machine: MachineSpec | undefined): ObservedMember {
  if (machine === undefined) return member;
  const isRenamed = member.name !== '' && member.name !== machine.name;
  return { ...member, address: machine.address, ...(isRenamed ? { name: machine.name, ownName: member.name } : {}) };
}
