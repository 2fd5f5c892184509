// Members that etcd's list has at a wrong peer URL. cluster.yaml and the other members give the right one. Pure.

import { peerURL } from '../../node/control-plane/etcd.ts';
import { floatingAddresses } from '../../node/facts/endpoint-facts.ts';
import { hasLevel, isOurs, ownerOf } from '../../spec/owners.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { peerAddress } from '../etcd/members.ts';
import type { Observation } from '../observed.ts';
import { findMove } from './moved-hosts.ts';
import { clusterView, type MemberView } from './view.ts';

export interface WrongPeerUrl {
  readonly machine: MachineSpec;
  readonly member: MemberView;
  /** Absent if only the machine itself says that the list is wrong. */
  readonly wanted?: string;
}

export function wrongPeerUrls(spec: ClusterSpec, observed: Observation): readonly WrongPeerUrl[] {
  const view = clusterView(spec, observed);
  if (view.leader === undefined || findMove(spec, observed) !== undefined) return [];
  return etcdMachines(spec).flatMap((machine): WrongPeerUrl[] => {
    const { facts, member } = view.machine(machine.name);
    if (facts === undefined || member?.machine?.name !== machine.name || member.isLearner) return [];
    if (isOurs(spec, 'etcd'))
      return member.peerURLs.includes(peerURL(machine)) ? [] : [{ machine, member, wanted: peerURL(machine) }];
    const own = facts.layout.member?.peerUrls ?? [];
    if (own.length === 0 || member.peerURLs.some((url) => own.includes(url))) return [];
    const wanted = urlLikeOthers(view.members, member, machine);
    // Other members cannot rely on these addresses.
    const isUnfit = ['localhost', '127.0.0.1', ...floatingAddresses(facts)].includes(peerAddress(member));
    // A working member may be listed under another name of its host.
    const isAlias = member.peerURLs.some((url) => own.some((one) => withHost(one, '') === withHost(url, '')));
    if (member.isUp && isAlias && !(isUnfit && own.includes(wanted ?? ''))) return [];
    if (wanted !== undefined && member.peerURLs.includes(wanted)) return [];
    return [{ machine, member, ...(wanted !== undefined && own.includes(wanted) && { wanted }) }];
  });
}

/** Those that `up` corrects. A member that has never started is replaced instead. */
export function isCorrectedByUp(spec: ClusterSpec, wrong: WrongPeerUrl): wrong is Required<WrongPeerUrl> {
  const mayChange = hasLevel(spec, 'manage') && ownerOf(spec, 'etcd') !== 'owner';
  return mayChange && wrong.wanted !== undefined && wrong.member.hasName;
}

const withHost = (url: string, host: string): string => url.replace(/\/\/.*:/, `//${host}:`);

/** Only if all other working members use their address of cluster.yaml, with the same scheme and port. */
function urlLikeOthers(members: readonly MemberView[], odd: MemberView, { address }: MachineSpec): string | undefined {
  if (members.length === 1) return withHost(odd.peerURLs[0] ?? '', address);
  const urls = members
    .filter(({ id, isUp }) => isUp && id !== odd.id)
    .map(({ peerURLs: [url = ''], machine }) =>
      machine && url === withHost(url, machine.address) ? withHost(url, address) : undefined,
    );
  return new Set(urls).size === 1 ? urls[0] : undefined;
}
