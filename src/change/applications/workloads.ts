// Finds the controllers of a node's pods, and reads their pods. No request lists a whole cluster.
import { namedBy } from '../../assess/collect/values.ts';
import { readObject } from '../../cluster/addons/apply-addon.ts';
import type { KubernetesObject, V1LabelSelector, V1OwnerReference, V1Pod } from '../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { hasEnded, isMirrorPod } from '../../cluster/pods/pods.ts';
import { claimsOf } from '../../cluster/volumes/volumes.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { WorkloadBaseline } from '../plan/workload-record.ts';

export const PARALLEL = 8;

/** The top controller of pods: a Deployment, a StatefulSet, or an operator's object. */
export type Workload = Omit<WorkloadBaseline, 'ready' | 'unready'>;

export interface WorkloadState {
  /** Without those that have ended. Empty for a DaemonSet, which has a pod on every node. */
  readonly pods: readonly V1Pod[];
  /** Infinity if the controller does not say. */
  readonly wanted: number;
  /** The controller's own count: for a DaemonSet, and where minReadySeconds must pass. */
  readonly available?: number;
  readonly isAccepted: boolean;
}

interface Controller extends KubernetesObject {
  readonly spec?: {
    readonly replicas?: unknown;
    /** CloudNativePG */
    readonly instances?: unknown;
    /** Strimzi */
    readonly pods?: { readonly length?: unknown };
    readonly selector?: V1LabelSelector;
    readonly minReadySeconds?: number;
  };
  readonly status?: { readonly availableReplicas?: number; readonly numberReady?: number };
}

function controllerOf({ metadata }: KubernetesObject): V1OwnerReference | undefined {
  return metadata?.ownerReferences?.find(({ controller }) => controller);
}

/** Pods that run to completion belong to Jobs, pipelines and the like, and nothing waits for them. */
function isLasting(pod: V1Pod): boolean {
  return (pod.spec?.restartPolicy ?? 'Always') === 'Always' && !isMirrorPod(pod);
}

export function belongsTo(pod: V1Pod, { uid, name, namespace }: Workload): boolean {
  const owner = controllerOf(pod);
  if (owner === undefined || pod.metadata?.namespace !== namespace || !isLasting(pod)) return false;
  // A rollout replaces the ReplicaSet, which is named after its owner and a hash.
  return owner.uid === uid || (owner.kind === 'ReplicaSet' && owner.name.replace(/-[^-]+$/, '') === name);
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function workloadsOf(kube: KubeClient, pods: readonly V1Pod[]): Promise<readonly Workload[]> {
  const byOwner = new Map(pods.filter(isLasting).map((pod) => [controllerOf(pod)?.uid, pod]));
  const found = await mapLimit([...byOwner.values()], PARALLEL, async (pod): Promise<Workload[]> => {
    const direct = controllerOf(pod);
    if (direct === undefined) return [];
    const namespace = pod.metadata?.namespace ?? '';
    const hasClaims = claimsOf(pod).length > 0;
    const of = ({ apiVersion, kind, name, uid }: V1OwnerReference) => ({
      apiVersion,
      kind,
      namespace,
      name,
      uid,
      hasClaims,
    });
    const set = direct.kind === 'ReplicaSet' ? await readController(kube, of(direct)) : undefined;
    const top = set && controllerOf(set);
    return [of(top !== undefined && belongsTo(pod, of(top)) ? top : direct)];
  });
  return [...new Map(found.flat().map((workload) => [workload.uid, workload])).values()];
}

function readController(kube: KubeClient, { apiVersion, kind, namespace, name }: Workload) {
  return readObject(kube, { apiVersion, kind, metadata: { namespace, name } }) as Promise<Controller | undefined>;
}

export function isAccepted({ metadata }: KubernetesObject = {}): boolean {
  return namedBy(metadata).accepted !== undefined;
}

/** Whether a namespace accepts outages. Each is read once. */
export function acceptingNamespaces(kube: KubeClient): (name: string) => Promise<boolean> {
  const known = new Map<string, Promise<boolean>>();
  return (name) => {
    const answer = known.get(name) ?? unlessMissing(kube.get('Namespace', { name })).then(isAccepted);
    known.set(name, answer);
    return answer;
  };
}

/** Leaves out workloads that have been deleted. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readWorkloads<W extends Workload>(
  kube: KubeClient,
  workloads: readonly W[],
): Promise<readonly (readonly [W, WorkloadState])[]> {
  const accepts = acceptingNamespaces(kube);
  const states = await mapLimit(workloads, PARALLEL, async (workload) => {
    const object = await readController(kube, workload);
    if (object?.metadata?.uid !== workload.uid || object.metadata.deletionTimestamp !== undefined) return [];
    const isDaemon = workload.kind === 'DaemonSet';
    const pods = isDaemon ? [] : await readPods(kube, workload, object);
    const { spec = {}, status = {} } = object;
    const available = isDaemon
      ? status.numberReady
      : spec.minReadySeconds
        ? (status.availableReplicas ?? 0)
        : undefined;
    const state: WorkloadState = {
      pods,
      wanted: [spec.replicas, spec.instances, spec.pods?.length].find((one) => typeof one === 'number') ?? Infinity,
      available,
      isAccepted: [object, ...pods].some((one) => isAccepted(one)) || (await accepts(workload.namespace)),
    };
    return [[workload, state] as const];
  });
  return states.flat();
}

async function readPods(kube: KubeClient, workload: Workload, { spec }: Controller): Promise<readonly V1Pod[]> {
  // An operator's `selector` may select anything.
  const isOfPods = /^apps(\.kruise\.io)?\/|^argoproj\.io\//.test(workload.apiVersion);
  const labels = Object.entries((isOfPods && spec?.selector?.matchLabels) || {});
  const labelSelector = labels.map(([key, value]) => `${key}=${value}`).join(',') || undefined;
  const { items } = await kube.list('Pod', { namespace: workload.namespace, labelSelector });
  return items.filter((pod) => belongsTo(pod, workload) && !hasEnded(pod));
}

/** `StatefulSet shop/db` */
export function nameOf({ kind, namespace, name }: { kind: string; namespace?: string; name: string }): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}
