// Kubernetes' out-of-service taint (kubernetes.io, "Non-graceful node shutdown").
import type { KubeClient } from '../kube/client.ts';
import { patchNode } from '../nodes/nodes.ts';
import type { ObservedNode } from '../observed-kube.ts';

export const OUT_OF_SERVICE = {
  key: 'node.kubernetes.io/out-of-service',
  value: 'nodeshutdown',
  effect: 'NoExecute',
} as const;

export const UNREACHABLE = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' } as const;

/** On nodes that quorate has fenced: the boot that was declared over. */
const FENCED_BOOT_LABEL = 'quorate/fenced-boot-id';

/** With it, a person states that the machine is off. */
export const confirmFenceCommand = (node: string): string => `quorate node fence ${node} --confirm ${node}`;

export function isFenced({ taints }: ObservedNode): boolean {
  return taints.some(({ key }) => key === OUT_OF_SERVICE.key);
}

/** Kubernetes has missed the node's heartbeats. A kubelet that reports NotReady is reachable. */
export function isUnreachable({ taints }: ObservedNode): boolean {
  return taints.some(({ key }) => key === UNREACHABLE.key);
}

/** Undefined unless quorate has fenced the node. */
export function fencedBootOf(node: ObservedNode): string | undefined {
  return isFenced(node) ? node.labels[FENCED_BOOT_LABEL] : undefined;
}

/** Throws KUBE_FAILED, API_UNREACHABLE. */
export function taintOutOfService(kube: KubeClient, { name, bootId = '' }: ObservedNode): Promise<void> {
  return patchNode(kube, name, { labels: { [FENCED_BOOT_LABEL]: bootId }, taints: [OUT_OF_SERVICE] });
}

/** Kubernetes also accepts the taint with the effect NoSchedule. Throws KUBE_FAILED, API_UNREACHABLE. */
export function removeOutOfService(kube: KubeClient, name: string): Promise<void> {
  const withoutTaints = [OUT_OF_SERVICE, { ...OUT_OF_SERVICE, effect: 'NoSchedule' }] as const;
  return patchNode(kube, name, { labels: { [FENCED_BOOT_LABEL]: null }, withoutTaints });
}
