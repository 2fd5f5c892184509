// Which pods a drain evicts, by the rules of `kubectl drain --ignore-daemonsets --delete-emptydir-data`.
import type { V1Pod } from '../kube/api-types.ts';
import { type KubeClient, statusOf, unlessMissing } from '../kube/client.ts';
import { RESOURCES } from '../kube/kinds.ts';
import { collect } from '../kube/pages.ts';
import { objectPath } from '../kube/resources.ts';
import type { ApiResponse } from '../kube/transport.ts';

const NOT_FOUND = 404;
/** The value of system-cluster-critical. */
const CRITICAL_PRIORITY = 2_000_000_000;

/** `skip`: stays on the node. `unmanaged`: would not be recreated, so evicting it needs the owner's consent. */
export type DrainAction = 'skip' | 'evict' | 'unmanaged';

/** Decides about one pod: mirror pods, finished ones and those of DaemonSets stay. */
export function drainActionFor(pod: V1Pod): DrainAction {
  const { metadata } = pod;
  if (isMirrorPod(pod) || hasEnded(pod)) return 'skip';
  const controller = metadata?.ownerReferences?.find((owner) => owner.controller);
  if (controller === undefined) return 'unmanaged';
  // DaemonSets ignore cordons, so the pod would be recreated at once.
  return controller.kind === 'DaemonSet' ? 'skip' : 'evict';
}

/** The static pod stops only when its manifest is removed. */
export function isMirrorPod({ metadata }: V1Pod): boolean {
  return metadata?.annotations?.['kubernetes.io/config.mirror'] !== undefined;
}

export function hasEnded({ status }: V1Pod): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

/** Finished Jobs can leave more pods than run. */
export const NOT_ENDED = { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' } as const;

/** All pods that have not ended, without managedFields: half of a pod's size. Throws KUBE_FAILED, API_UNREACHABLE. */
export function livePods(kube: KubeClient): Promise<V1Pod[]> {
  const keep = ({ metadata: { managedFields: _, ...metadata } = {}, ...pod }: V1Pod): readonly V1Pod[] =>
    hasEnded(pod) ? [] : [{ ...pod, metadata }];
  return collect(kube, 'Pod', keep, NOT_ENDED.fieldSelector);
}

/** True if a DaemonSet controls the pod. */
export function isDaemonSetPod({ metadata }: V1Pod): boolean {
  return metadata?.ownerReferences?.some(({ controller, kind }) => controller && kind === 'DaemonSet') ?? false;
}

/** Also for the StatefulSets of other projects. Their pods are replaced only after they are gone. */
export function isOfStatefulSet({ metadata }: V1Pod): boolean {
  return metadata?.ownerReferences?.some(({ kind }) => kind.endsWith('StatefulSet')) ?? false;
}

export function isCritical({ spec }: V1Pod): boolean {
  return (spec?.priority ?? 0) >= CRITICAL_PRIORITY;
}

/** `namespace/name`. */
export function podName({ metadata }: V1Pod): string {
  return `${metadata?.namespace ?? ''}/${metadata?.name ?? ''}`;
}

/** True if the pod's Ready condition is true. */
export function isReady({ status }: V1Pod): boolean {
  return status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') ?? false;
}

/** Epoch milliseconds; undefined for a ready pod. */
export function unreadySinceMs(pod: V1Pod): number | undefined {
  const since =
    pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? pod.metadata?.creationTimestamp;
  return since === undefined || isReady(pod) ? undefined : new Date(since).getTime();
}

/** True for a pod that runs with an address of its node's subnet. */
export function hasPodNetworkIp(pod: V1Pod): boolean {
  return pod.spec?.hostNetwork !== true && pod.status?.podIP !== undefined && !hasEnded(pod);
}

/** Ignores PodDisruptionBudgets. A pod that is already gone is fine. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function deletePod(kube: KubeClient, { metadata }: V1Pod): Promise<void> {
  const { name = '', namespace = '' } = metadata ?? {};
  await unlessMissing(kube.delete(`delete pod ${name}`, 'Pod', { name, namespace }));
}

/** The pods that are bound to a node, including terminating pods. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function podsOnNode(kube: KubeClient, node: string): Promise<V1Pod[]> {
  const pods = await kube.list('Pod', { fieldSelector: `spec.nodeName=${node}` });
  return pods.items;
}

/**
 * Evicts a pod with its own grace period. Returns undefined if the eviction is accepted or the pod is gone; otherwise
 * the reason, such as a PodDisruptionBudget. Throws API_UNREACHABLE, ABORTED.
 */
export async function evictPod(kube: KubeClient, pod: V1Pod): Promise<string | undefined> {
  const { name = '', namespace = '', uid } = pod.metadata ?? {};
  // The UID precondition protects a new pod with the same name.
  const body = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name, namespace },
    deleteOptions: uid === undefined ? {} : { preconditions: { uid } },
  };
  const path = objectPath(RESOURCES.Pod, { namespace, name, subresource: 'eviction' });
  // A budget's refusal can have a Retry-After, but the drain reports it and tries again itself.
  const response = await kube.attempt(`evict pod ${namespace}/${name}`, path, { method: 'POST', body });
  return response.status < 300 || response.status === NOT_FOUND ? undefined : refusal(response);
}

/**
 * The causes name the budgets (`The disruption budget web needs 2 healthy pods and has 2 currently`), the message
 * does not.
 */
function refusal(response: ApiResponse): string {
  const said = statusOf(response);
  const causes = (said.details?.causes ?? []).flatMap(({ message }) => (message ? [message] : []));
  if (causes.length > 0) return causes.join('; ');
  return said.message || `HTTP ${response.status}`;
}
