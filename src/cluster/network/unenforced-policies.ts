// NetworkPolicies that have no effect. They are older than the refusal of new ones, or the owner has allowed them.

import { CNI_DAEMON_SETS } from '../../node/addons/cni.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { MANAGED_LABEL } from '../kube/addons.ts';
import type { V1ObjectMeta } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { METADATA_ONLY } from '../kube/resources.ts';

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

/** Whether one of POLICY_ENFORCERS is installed. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function hasEnforcer(kube: KubeClient): Promise<boolean> {
  const { items } = await kube.list('DaemonSet', FROM_MEMORY, METADATA_ONLY);
  const hasFlannel = items.some(({ metadata }) => metadata?.name === CNI_DAEMON_SETS.flannel.metadata.name);
  // Beside flannel, quorate's own Cilium is part of a migration, and enforces nothing.
  const active = items.filter(({ metadata }) => !hasFlannel || metadata?.labels?.[MANAGED_LABEL] !== 'quorate');
  return active.some(({ metadata }) => POLICY_ENFORCERS.includes(metadata?.name ?? ''));
}

function countByNamespace(objects: readonly { readonly metadata?: V1ObjectMeta }[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { metadata } of objects) {
    const namespace = metadata?.namespace ?? '';
    counts[namespace] = (counts[namespace] ?? 0) + 1;
  }
  return counts;
}
