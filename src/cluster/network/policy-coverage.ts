import { DEFAULT_DENY_NAME } from '../../node/addons/cilium/default-deny.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { KubeClient } from '../kube/client.ts';
import { hasEnforcer } from './unenforced-policies.ts';

export interface PolicyCoverage {
  /** Policies are enforced, so any pod might be restricted. */
  readonly areEnforced: boolean;
  /** A policy might block traffic to CoreDNS that does not come from a pod. */
  readonly mayGuardDns: boolean;
}

const namespace = 'kube-system';

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readPolicyCoverage(kube: KubeClient, spec: ClusterSpec): Promise<PolicyCoverage> {
  const { cni } = spec.networking;
  if (cni === 'flannel' && !(await hasEnforcer(kube))) return { areEnforced: false, mayGuardDns: false };
  const lists = await Promise.all([
    kube.list('NetworkPolicy', { namespace }),
    ...(cni === 'cilium'
      ? [kube.list('CiliumNetworkPolicy', { namespace }), kube.list('CiliumClusterwideNetworkPolicy')]
      : []),
  ]);
  // quorate's own policy leaves kube-system open.
  const own = DEFAULT_DENY_NAME;
  return { areEnforced: true, mayGuardDns: lists.some(({ items }) => items.some((one) => one.metadata?.name !== own)) };
}
