// Reads the state that must agree after a restore: API servers and their endpoints, nodes and their pods.

import type { V1Pod } from '../kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { collect } from '../kube/pages.ts';
import { podsOnNode } from './pods.ts';

/** Mirror pod annotation with the kubelet's UID for the pod (pkg/kubelet/types, ConfigHashAnnotationKey). */
const STATIC_UID_ANNOTATION = 'kubernetes.io/config.hash';

/** The etcd revision that an API server serves: a list's resourceVersion. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function readRevision(kube: KubeClient): Promise<number> {
  const list = await kube.list('Namespace', { limit: 1 });
  return Number(list.metadata?.resourceVersion ?? 0);
}

/** Addresses behind the Service `kubernetes`, where pods reach the API. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function readApiEndpoints(kube: KubeClient): Promise<readonly string[]> {
  const labelSelector = 'kubernetes.io/service-name=kubernetes';
  const slices = await kube.list('EndpointSlice', { namespace: 'default', labelSelector });
  return slices.items.flatMap(({ endpoints }) => (endpoints ?? []).flatMap(({ addresses }) => addresses)).sort();
}

/** A pod as the API has it on a node. */
export interface PodIdentity {
  /** As the kubelet knows it. */
  readonly uid: string;
  /** namespace/name */
  readonly name: string;
  readonly node: string;
  /** In phase Running, and not terminating. */
  readonly isRunning: boolean;
}

/** Every pod that is bound to a node. Throws KUBE_FAILED, API_UNREACHABLE. */
export function readPodIdentities(kube: KubeClient): Promise<readonly PodIdentity[]> {
  return collect(kube, 'Pod', (pod) => (pod.spec?.nodeName ? identityOf(pod, pod.spec.nodeName) : []));
}

function identityOf({ metadata, status }: V1Pod, node: string): PodIdentity {
  return {
    uid: metadata?.annotations?.[STATIC_UID_ANNOTATION] ?? metadata?.uid ?? '',
    name: `${metadata?.namespace ?? ''}/${metadata?.name ?? ''}`,
    node,
    isRunning: status?.phase === 'Running' && metadata?.deletionTimestamp === undefined,
  };
}

/** Force-deletes the pods of a lost node, so that they are recreated at once. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function forceDeletePodsOn(kube: KubeClient, node: string): Promise<void> {
  for (const { metadata } of await podsOnNode(kube, node)) {
    const { name = '', namespace = '' } = metadata ?? {};
    await unlessMissing(
      kube.delete(`delete pod ${namespace}/${name}`, 'Pod', { name, namespace }, { gracePeriodSeconds: 0 }),
    );
  }
}
