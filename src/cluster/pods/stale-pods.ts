// Pods that predate a rotation: of the CA bundle (ConfigMap kube-root-ca.crt), or of the key that signs their tokens.

import { createHash } from 'node:crypto';
import { caBundleDigest } from '../../pki/inspect.ts';
import { MANAGED_SELECTOR } from '../kube/addons.ts';
import type { V1OwnerReference, V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { mergePatch } from '../kube/resources.ts';
import { isMirrorPod, livePods } from './pods.ts';

export const ROOT_CA_MAP = 'kube-root-ca.crt';

/** A pod template annotation that says what the pods were last restarted for. It makes the restart idempotent. */
export interface RestartReason {
  readonly annotation: string;
  readonly value: string;
  readonly what: string;
}

export function forCaBundle(caBundle: string): RestartReason {
  return { annotation: 'quorate/trusts', value: caBundleDigest(caBundle).slice(0, 16), what: 'the new CA bundle' };
}

export function forTokenKey(publicKey: string): RestartReason {
  const value = createHash('sha256').update(publicKey).digest('hex').slice(0, 16);
  return { annotation: 'quorate/token-key', value, what: 'a token of the new key' };
}

/** Kinds of workloads that can be restarted as a whole. */
const KINDS = ['Deployment', 'DaemonSet', 'StatefulSet'] as const;

/** A workload that is restarted as a whole. */
export interface Workload {
  readonly kind: (typeof KINDS)[number];
  readonly namespace: string;
  readonly name: string;
}

/** Namespaces that do not have this CA bundle (PEM) yet. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function namespacesWithStaleCa(kube: KubeClient, caBundle: string): Promise<readonly string[]> {
  const [namespaces, maps] = await Promise.all([
    kube.list('Namespace'),
    kube.list('ConfigMap', { fieldSelector: `metadata.name=${ROOT_CA_MAP}` }),
  ]);
  const wanted = caBundleDigest(caBundle);
  const right = new Set(
    maps.items
      .filter(({ data }) => caBundleDigest(data?.['ca.crt']) === wanted)
      .map(({ metadata }) => metadata?.namespace ?? ''),
  );
  return namespaces.items
    .filter(({ status }) => status?.phase !== 'Terminating')
    .map(({ metadata }) => metadata?.name ?? '')
    .filter((name) => !right.has(name));
}

/** Add-ons that have not been restarted for this reason. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function staleAddons(
  kube: KubeClient,
  { annotation, value }: RestartReason,
): Promise<readonly Workload[]> {
  const selector = { labelSelector: MANAGED_SELECTOR };
  const [deployments, daemonSets] = await Promise.all([
    kube.list('Deployment', selector),
    kube.list('DaemonSet', selector),
  ]);
  const found = [
    ...daemonSets.items.map((item) => ({ kind: 'DaemonSet' as const, item })),
    ...deployments.items.map((item) => ({ kind: 'Deployment' as const, item })),
  ];
  return found
    .filter(({ item }) => item.spec?.template.metadata?.annotations?.[annotation] !== value)
    .map(({ kind, item }) => ({ kind, namespace: item.metadata?.namespace ?? '', name: item.metadata?.name ?? '' }));
}

/** What started before a rotation: restartable workloads, and pods that are not restarted. */
export interface StaleWorkloads {
  readonly workloads: readonly Workload[];
  /** `namespace/name`. */
  readonly pods: readonly string[];
}

/**
 * User workloads whose pods are older than the CA bundle in their namespace. A recent client-go reloads the bundle
 * (ClientsAllowCARotation, 1.36), but that cannot be detected from outside. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function workloadsWithStaleCa(kube: KubeClient): Promise<StaleWorkloads> {
  const maps = await kube.list('ConfigMap', { fieldSelector: `metadata.name=${ROOT_CA_MAP}` });
  const sinceMs = new Map(
    maps.items.map(({ metadata }) => [
      metadata?.namespace ?? '',
      Math.max(0, ...(metadata?.managedFields ?? []).map(({ time }) => new Date(time ?? 0).getTime())),
    ]),
  );
  return usersOf(
    kube,
    (pod) => readsCaBundle(pod) && startedMs(pod) < (sinceMs.get(pod.metadata?.namespace ?? '') ?? 0),
  );
}

/** User workloads whose pods got a token before that time. Throws API_UNREACHABLE, KUBE_FAILED. */
export function workloadsWithOldTokens(kube: KubeClient, sinceMs: number): Promise<StaleWorkloads> {
  const hasToken = ({ spec }: V1Pod) =>
    spec?.volumes?.some(({ projected }) => projected?.sources?.some((source) => source.serviceAccountToken)) === true;
  return usersOf(kube, (pod) => hasToken(pod) && startedMs(pod) < sinceMs);
}

async function usersOf(kube: KubeClient, isOld: (pod: V1Pod) => boolean): Promise<StaleWorkloads> {
  const [pods, addons] = await Promise.all([livePods(kube), staleAddons(kube, forCaBundle(''))]);
  const own = new Set(addons.map(describeWorkload));
  const old = pods.filter((pod) => !isMirrorPod(pod) && isOld(pod));
  const owned = old.flatMap((pod): Workload[] => {
    const owner = workloadOf(pod);
    return owner === undefined || own.has(describeWorkload(owner)) ? [] : [owner];
  });
  const alone = old.filter((pod) => workloadOf(pod) === undefined);
  return {
    workloads: [...new Map(owned.map((workload) => [describeWorkload(workload), workload])).values()],
    pods: alone.map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`),
  };
}

/** `DaemonSet kube-system/kube-proxy`. */
export function describeWorkload({ kind, namespace, name }: Workload): string {
  return `${kind} ${namespace}/${name}`;
}

function readsCaBundle({ spec }: V1Pod): boolean {
  const volumes = spec?.volumes ?? [];
  return volumes.some(
    ({ projected, configMap }) =>
      configMap?.name === ROOT_CA_MAP || projected?.sources?.some((source) => source.configMap?.name === ROOT_CA_MAP),
  );
}

function startedMs({ status, metadata }: V1Pod): number {
  return new Date(status?.startTime ?? metadata?.creationTimestamp ?? 0).getTime();
}

export function workloadOf({ metadata }: V1Pod): Workload | undefined {
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller);
  const namespace = metadata?.namespace ?? '';
  if (owner?.kind === 'ReplicaSet') return ofReplicaSet(owner, namespace, metadata?.labels?.['pod-template-hash']);
  const kind = KINDS.find((candidate) => candidate === owner?.kind);
  return kind === undefined || owner === undefined ? undefined : { kind, namespace, name: owner.name };
}

/** A ReplicaSet is named after its Deployment, followed by the pod template hash. */
function ofReplicaSet({ name }: V1OwnerReference, namespace: string, hash: string | undefined): Workload | undefined {
  if (hash === undefined || !name.endsWith(`-${hash}`)) return undefined;
  return { kind: 'Deployment', namespace, name: name.slice(0, -hash.length - 1) };
}

/** Starts a rolling restart, unless one was already done for this reason. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function restartFor(
  kube: KubeClient,
  { kind, namespace, name }: Workload,
  reason: RestartReason,
): Promise<void> {
  const annotations = { [reason.annotation]: reason.value };
  const patch = mergePatch({ spec: { template: { metadata: { annotations } } } });
  await kube.patch(`restart ${kind} ${namespace}/${name}`, kind, { namespace, name }, patch);
}

/** Why a rollout is incomplete; undefined once it is complete. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function rolloutProblem(kube: KubeClient, workload: Workload): Promise<string | undefined> {
  const { kind, namespace, name } = workload;
  const { metadata, spec, status } = (await kube.get(kind, { namespace, name })) as RolledOut;
  if ((status?.observedGeneration ?? 0) < (metadata?.generation ?? 0))
    return 'its controller has not observed the change yet';
  const wanted = kind === 'DaemonSet' ? (status?.desiredNumberScheduled ?? 0) : (spec?.replicas ?? 1);
  const updated = (kind === 'DaemonSet' ? status?.updatedNumberScheduled : status?.updatedReplicas) ?? 0;
  const ready = (kind === 'DaemonSet' ? status?.numberAvailable : status?.availableReplicas) ?? 0;
  const total = kind === 'DaemonSet' ? wanted : (status?.replicas ?? 0);
  if (updated >= wanted && ready >= wanted && total <= wanted) return undefined;
  return `${updated} of ${wanted} updated, ${ready} available`;
}

interface RolledOut {
  readonly metadata?: { readonly generation?: number };
  readonly spec?: { readonly replicas?: number };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly desiredNumberScheduled?: number;
    readonly updatedNumberScheduled?: number;
    readonly numberAvailable?: number;
    readonly replicas?: number;
    readonly updatedReplicas?: number;
    readonly availableReplicas?: number;
  };
}
