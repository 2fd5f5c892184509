// Whether the object of a complaint still lacks what its controller owes it. Events outlive their causes by an hour,
// and controllers wait up to 17 minutes between attempts, so an event's age does not tell.

import { POD_TIMEOUT_MS, serverTimeout } from '../../cluster/admission/admission.ts';
import type { KubernetesObject, V1Pod, V1PodTemplateSpec } from '../../cluster/kube/api-types.ts';
import { type KubeClient, statusOf, unlessMissing } from '../../cluster/kube/client.ts';
import { RESOURCES } from '../../cluster/kube/kinds.ts';
import { requestObject } from '../../cluster/kube/objects.ts';
import { collectionPath } from '../../cluster/kube/resources.ts';
import { isReady } from '../../cluster/pods/pods.ts';
import { userOf } from '../reports/reporters.ts';
import type { Claim } from '../reports/types.ts';

export interface SubjectState {
  /** `unknown`: this kind does not show it. */
  readonly work: 'open' | 'done' | 'unknown';
  readonly createdMs?: number;
  /** The object, if it is a pod. */
  readonly pod?: V1Pod;
  /** Why the controller's write fails at this moment, by a dry run. */
  readonly refusal?: string;
}

/** The fields of all kinds that are read here. */
interface Subject extends KubernetesObject {
  readonly spec?: {
    readonly replicas?: number;
    readonly suspend?: boolean;
    readonly podCIDR?: string;
    readonly selector?: Readonly<Record<string, string>>;
    readonly template?: V1PodTemplateSpec;
  };
  readonly status?: {
    readonly phase?: string;
    readonly replicas?: number;
    readonly updatedReplicas?: number;
    readonly active?: number;
    readonly currentNumberScheduled?: number;
    readonly desiredNumberScheduled?: number;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly loadBalancer?: { readonly ingress?: readonly object[] };
  };
}

type IsOpen = (subject: Subject, claim: Claim, kube: KubeClient) => boolean | undefined | Promise<boolean | undefined>;

const has = ({ status }: Subject, type: string, is = 'True'): boolean =>
  status?.conditions?.some((one) => one.type === type && one.status === is) === true;
const lacksReplicas: IsOpen = ({ spec, status }) => (status?.replicas ?? 0) < (spec?.replicas ?? 1);
const isPending: IsOpen = ({ status, metadata }) =>
  status?.phase === 'Pending' || metadata?.deletionTimestamp !== undefined;

/** A pod that has its sandbox has its volumes too, and waits for something else. */
const isPodOpen: IsOpen = (pod, claim, kube) =>
  isPending(pod, claim, kube) && !(BEFORE_SANDBOX.test(claim.reason) && has(pod, 'PodReadyToStartContainers'));
const BEFORE_SANDBOX = /^(Failed(Mount|AttachVolume|MapVolume|CreatePodSandBox)|NetworkNotReady)$/;

const KINDS: Readonly<Record<string, readonly [apiVersion: string, isOpen: IsOpen]>> = {
  ReplicaSet: ['apps/v1', lacksReplicas],
  StatefulSet: ['apps/v1', lacksReplicas],
  Deployment: ['apps/v1', ({ spec, status }) => (status?.updatedReplicas ?? 0) < (spec?.replicas ?? 1)],
  DaemonSet: [
    'apps/v1',
    ({ status }) =>
      (status?.currentNumberScheduled ?? 0) < (status?.desiredNumberScheduled ?? 1) || !status?.desiredNumberScheduled,
  ],
  Job: ['batch/v1', (job) => !job.status?.active && !job.spec?.suspend && !has(job, 'Complete') && !has(job, 'Failed')],
  HorizontalPodAutoscaler: [
    'autoscaling/v2',
    (one) => has(one, 'ScalingActive', 'False') || has(one, 'AbleToScale', 'False'),
  ],
  Pod: ['v1', isPodOpen],
  PersistentVolumeClaim: ['v1', isPending],
  PersistentVolume: ['v1', ({ status }) => status?.phase === 'Failed' || status?.phase === 'Released'],
  Namespace: ['v1', ({ status }) => status?.phase === 'Terminating'],
  Node: ['v1', ({ spec }, { reporter }) => (reporter === 'cidrAllocator' ? !spec?.podCIDR : undefined)],
  Service: ['v1', isServiceOpen],
};

async function isServiceOpen(
  { metadata, spec, status }: Subject,
  { reporter }: Claim,
  kube: KubeClient,
): Promise<boolean | undefined> {
  if (reporter === 'metallb-controller') return !status?.loadBalancer?.ingress?.length;
  const selector = Object.entries(spec?.selector ?? {}).map((pair) => pair.join('='));
  if (!reporter.startsWith('endpoint-') || selector.length === 0) return undefined;
  const { namespace, name } = metadata ?? {};
  const [pods, slices] = await Promise.all([
    kube.list('Pod', { namespace, labelSelector: selector.join() }),
    kube.list('EndpointSlice', { namespace, labelSelector: `kubernetes.io/service-name=${name}` }),
  ]);
  const listed = new Set(
    slices.items.flatMap(({ endpoints }) => (endpoints ?? []).flatMap(({ targetRef }) => targetRef?.uid ?? [])),
  );
  const uids = pods.items.map((pod) => pod.metadata?.uid);
  return (
    pods.items.some((pod) => isReady(pod) && !listed.has(pod.metadata?.uid ?? '')) ||
    [...listed].some((uid) => !uids.includes(uid))
  );
}

/** Throws the errors of KubeClient. */
export async function stateOfSubject(kube: KubeClient, claim: Claim): Promise<SubjectState> {
  if (claim.subject === undefined) return { work: 'unknown' };
  const { kind: named, uid, ...metadata } = claim.subject;
  // Endpoints have the name of their Service.
  const kind = named === 'Endpoints' ? 'Service' : named;
  const [apiVersion, isOpen] = (Object.hasOwn(KINDS, kind) && KINDS[kind]) || [];
  if (apiVersion === undefined || isOpen === undefined) return { work: 'unknown' };
  const subject = (await unlessMissing(requestObject(kube, 'read', { apiVersion, kind, metadata }))) as
    | Subject
    | undefined;
  // The kubelet gives a node's name as its UID.
  const isReplaced = uid && kind === named && kind !== 'Node' && subject?.metadata?.uid !== uid;
  if (subject === undefined || isReplaced) return { work: 'done' };
  const open = await isOpen(subject, claim, kube);
  const createdMs = new Date(subject.metadata?.creationTimestamp ?? 0).getTime();
  if (!open) return { work: open === undefined ? 'unknown' : 'done', createdMs };
  const isOfPod = claim.reason === 'FailedCreate' && !/create claim/i.test(claim.message);
  return {
    work: 'open',
    createdMs,
    ...(kind === 'Pod' && { pod: subject as V1Pod }),
    ...(isOfPod && (await createPodAgain(kube, { ...subject, kind, apiVersion }, claim))),
  };
}

const TIMED_OUT = 504;
const INVALID = 422;

async function createPodAgain(kube: KubeClient, owner: Subject, { reporter }: Claim): Promise<Partial<SubjectState>> {
  const { apiVersion, kind, metadata: { name, namespace, uid } = {}, spec: { template } = {} } = owner;
  const user = userOf(reporter);
  if (template === undefined || user === undefined) return {};
  const ownerReferences = [{ apiVersion, kind, name, uid, controller: true }];
  const response = await kube.attempt('create a pod (dry run)', collectionPath(RESOURCES.Pod, namespace), {
    method: 'POST',
    body: { metadata: { ...template.metadata, generateName: `${name}-`, ownerReferences }, spec: template.spec },
    headers: { 'impersonate-user': user },
    query: { dryRun: 'All', timeout: serverTimeout(POD_TIMEOUT_MS) },
  });
  if (response.status < 300) return { work: 'done' };
  const { message = '' } = statusOf(response);
  // The template of a StatefulSet lacks the volumes of its claims.
  const isUnclear = response.status === TIMED_OUT || /does not support dry run|cannot impersonate/.test(message);
  if (response.status === INVALID && kind === 'StatefulSet' && /volume(Mount|Device)s.*Not found/.test(message))
    return {};
  return isUnclear ? {} : { refusal: message };
}
