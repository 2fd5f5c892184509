// What a move leaves to the cluster's owner. Pure.

import { hasMoved, type Move } from '../../cluster/view/moved-hosts.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { someOf } from '../endpoint/addresses.ts';

export function moveWarnings({ endpoint, loadBalancer }: ClusterSpec, move: Move): readonly string[] {
  const moved = move.hosts.filter(hasMoved);
  const warnings: string[] = [];
  if (move.isWhole) {
    const record = endpoint.name === undefined ? '' : `, and the DNS record of ${endpoint.name}`;
    warnings.push(
      'the API is down until the hosts have started at their new addresses',
      `point the kubeconfigs of people and CI${record} to ${endpoint.authority}; for your own: quorate kubeconfig --merge`,
    );
  }
  if (move.members.some(hasMoved))
    warnings.push('if these hosts are copies, the originals must never start again: both would vote in etcd');
  if (moved.some(({ machine }) => machine.role === 'control-plane')) {
    if (endpoint.isRoundRobin) warnings.push(`first give ${endpoint.host} the control planes' new addresses in DNS`);
    else if (loadBalancer.type === 'external')
      warnings.push("first give your load balancer the control planes' new addresses");
  }
  const old = someOf(moved.flatMap(({ former }) => former));
  if (old !== '')
    warnings.push(`replace ${old} in DNS, firewalls, NFS exports, NetworkPolicies and the clients of NodePorts`);
  return warnings;
}
