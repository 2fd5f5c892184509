// Whether the objects of an add-on are ready, by the rules of kubectl rollout status and kubectl wait.

import type { LiveObject } from '../cluster/addons/charts/live-objects.ts';
import { listObjects } from '../cluster/addons/charts/live-objects.ts';
import { WORKLOAD_KINDS } from '../cluster/addons/charts/observe.ts';
import { describeObject, type ObjectRef } from '../cluster/addons/charts/record.ts';
import type { V1Pod } from '../cluster/kube/api-types.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { podNotReadyReason } from '../cluster/pods/pod-trouble.ts';
import { isReady } from '../cluster/pods/pods.ts';
import type { Resources } from './resources.ts';

type Count =
  | 'observedGeneration'
  | 'replicas'
  | 'updatedReplicas'
  | 'readyReplicas'
  | 'availableReplicas'
  | 'desiredNumberScheduled'
  | 'updatedNumberScheduled'
  | 'numberAvailable';

export interface Progressing extends LiveObject {
  readonly spec?: {
    readonly replicas?: number;
    readonly selector?: { readonly matchLabels?: Readonly<Record<string, string>> };
    readonly updateStrategy?: { readonly type?: string; readonly rollingUpdate?: { readonly partition?: number } };
  };
  readonly status?: Readonly<Partial<Record<Count, number>>> & {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly message?: string }[];
  };
}

/** Kinds that are not ready until they have this condition. Others are ready unless they report that they are not. */
const CONDITIONS: Readonly<Record<string, string>> = {
  'apiextensions.k8s.io/v1 CustomResourceDefinition': 'Established',
  'apiregistration.k8s.io/v1 APIService': 'Available',
  'batch/v1 Job': 'Complete',
  'v1 Pod': 'Ready',
};

/** Undefined if the object is ready. */
export function whyNotReady({ apiVersion, kind }: ObjectRef, object: Progressing): string | undefined {
  if (apiVersion === 'apps/v1' && WORKLOAD_KINDS.includes(kind)) return whyNotRolledOut(kind, object);
  if (object.status?.phase === 'Succeeded') return undefined;
  const required = CONDITIONS[`${apiVersion} ${kind}`];
  const conditions = Array.isArray(object.status?.conditions) ? object.status.conditions : [];
  const type = required ?? 'Ready';
  const found = conditions.find((condition) => condition.type === type);
  if (found === undefined ? required === undefined : found.status === 'True') return undefined;
  const message = (found ?? conditions.find((condition) => condition.type === 'Failed'))?.message;
  return `not ${type}${message ? `: ${message}` : ''}`;
}

function whyNotRolledOut(kind: string, { metadata, spec = {}, status = {} }: Progressing): string | undefined {
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 1)) return 'its controller has not seen the change';
  const desired = (kind === 'DaemonSet' ? status.desiredNumberScheduled : spec.replicas) ?? 0;
  const updated = status.updatedReplicas ?? status.updatedNumberScheduled ?? 0;
  const available = status.availableReplicas ?? status.numberAvailable ?? 0;
  const { type, rollingUpdate } = spec.updateStrategy ?? {};
  const toUpdate = type === 'OnDelete' ? 0 : desired - (rollingUpdate?.partition ?? 0);
  if (updated < toUpdate) return `${updated} of ${toUpdate} pods are updated`;
  if (available < desired) return `${available} of ${desired} pods are available`;
  return (status.replicas ?? 0) > desired ? 'old pods are still running' : undefined;
}

/** The first object that is not ready, with the reason. With `kube`, also why one of its pods does not run. */
export async function firstUnready(
  resources: Resources,
  refs: readonly ObjectRef[],
  kube?: KubeClient,
): Promise<string | undefined> {
  for (const ref of refs) {
    const object = await resources.request<Progressing>('read', ref);
    // A finished Job can delete itself.
    if (object === undefined && ref.kind === 'Job') continue;
    const why = object === undefined ? 'it does not exist' : whyNotReady(ref, object);
    if (why === undefined) continue;
    const pod = kube && object && (await unreadyPod(resources, object));
    return `${describeObject(ref)}: ${why}${kube && pod ? ` (${await podNotReadyReason(kube, pod)})` : ''}`;
  }
  return undefined;
}

async function unreadyPod({ api }: Resources, { metadata, spec }: Progressing): Promise<V1Pod | undefined> {
  const labels = Object.entries(spec?.selector?.matchLabels ?? {}).map((pair) => pair.join('='));
  if (labels.length === 0 || metadata.namespace === undefined) return undefined;
  const pods = await listObjects<V1Pod>(api, `/api/v1/namespaces/${metadata.namespace}/pods`, labels.join(','));
  return pods.find((pod) => !isReady(pod) && pod.metadata?.deletionTimestamp === undefined);
}
