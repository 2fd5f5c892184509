// NetworkPolicies that have no effect. The API accepts them with any pod network, so users assume they are enforced.

import type { ClusterSpec } from '../../spec/types.ts';
import type { V1ObjectMeta } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';

/** DaemonSets that enforce policies beside flannel, by their upstream names. */
export const POLICY_ENFORCERS = [
  'kube-network-policies',
  'kube-router',
  'canal',
  'calico-node',
  'antrea-agent',
  'cilium',
];

/** API servers answer from memory, without asking etcd. */
const FROM_MEMORY = { resourceVersion: '0' };

/**
 * How many NetworkPolicies each namespace has if nothing enforces them. Empty with `cni: none`, because the owner's
 * network may enforce them. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function readUnenforcedPolicies(
  kube: KubeClient,
  { networking }: ClusterSpec,
): Promise<Readonly<Record<string, number>>> {
  if (networking.cni !== 'flannel') return {};
  const policies = await kube.list('NetworkPolicy', FROM_MEMORY);
  return policies.items.length === 0 || (await hasEnforcer(kube)) ? {} : countByNamespace(policies.items);
}

/** Whether one of ENFORCERS is installed. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function hasEnforcer(kube: KubeClient): Promise<boolean> {
  const daemons = await kube.list('DaemonSet', FROM_MEMORY);
  return daemons.items.some(({ metadata }) => POLICY_ENFORCERS.includes(metadata?.name ?? ''));
}

function countByNamespace(objects: readonly { readonly metadata?: V1ObjectMeta }[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { metadata } of objects) {
    const namespace = metadata?.namespace ?? '';
    counts[namespace] = (counts[namespace] ?? 0) + 1;
  }
  return counts;
}
