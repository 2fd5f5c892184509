// How a situation names the problems that it explains. `diagnose` prints all other problems, so name too few rather
// than too many.
import type { ConditionId } from './condition.ts';

export interface Explanation {
  readonly conditions: readonly ConditionId[];
  /** Only their problems on these machines. Absent: in the whole cluster. */
  readonly machines?: readonly string[];
  /** Only their problems with this subject. */
  readonly subject?: string;
}

export function explainsOn(
  machines: readonly string[],
  conditions: readonly ConditionId[],
  subject?: string,
): readonly Explanation[] {
  return [{ conditions, machines, ...(subject !== undefined && { subject }) }];
}

export function explainsAll(conditions: readonly ConditionId[], subject?: string): readonly Explanation[] {
  return [{ conditions, ...(subject !== undefined && { subject }) }];
}

// The conditions that can fail on a machine when one of its components does.
export const NEEDS_POD_NETWORK: readonly ConditionId[] = ['pod-network', 'addons', 'monitoring', 'service-access'];
export const NEEDS_KUBELET: readonly ConditionId[] = ['nodes', 'kubelets', 'control-plane-pods', ...NEEDS_POD_NETWORK];
/** The kubelet, scheduler and controller-manager of a control plane use its own API server. */
export const NEEDS_API_SERVER: readonly ConditionId[] = ['api-servers', 'backends', 'leases', ...NEEDS_KUBELET];
export const NEEDS_MEMBER: readonly ConditionId[] = ['etcd-members', 'etcd-leader', ...NEEDS_API_SERVER];
export const NEEDS_MACHINE: readonly ConditionId[] = ['machines', 'vip', ...NEEDS_MEMBER];

// These fail in the whole cluster.
export const NEEDS_API: readonly ConditionId[] = ['endpoint', 'dns-spread', ...NEEDS_API_SERVER];
export const NEEDS_QUORUM: readonly ConditionId[] = ['etcd-quorum', 'etcd-members', 'etcd-leader', ...NEEDS_API];
