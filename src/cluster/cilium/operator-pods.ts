// The pods of Cilium's operator: their first node, and those that have ended.
import { mapLimit } from '../../core/concurrency.ts';
import { CONFIG_ANNOTATION } from '../../node/addons/cilium/config.ts';
import { OPERATOR, OPERATOR_LABELS } from '../../node/addons/cilium/operator.ts';
import type { V1Node, V1Pod } from '../kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { RESOURCES } from '../kube/kinds.ts';
import { METADATA_ONLY, objectPath } from '../kube/resources.ts';
import { deletePod, NOT_ENDED } from '../pods/pods.ts';

const LABELS = Object.entries(OPERATOR_LABELS).map((label) => label.join('='));
const PODS = { namespace: OPERATOR.namespace, labelSelector: LABELS.join() } as const;
const ENDED = { ...PODS, fieldSelector: 'status.phase!=Pending,status.phase!=Running,status.phase!=Unknown' } as const;
const DELETIONS_AT_ONCE = 6;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function hasEndedOperatorPods(kube: KubeClient): Promise<boolean> {
  return (await kube.list('Pod', { ...ENDED, limit: 1 }, METADATA_ONLY)).items.length > 0;
}

/** A ReplicaSet replaces such pods, but leaves them in the API. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function deleteEndedOperatorPods(kube: KubeClient): Promise<void> {
  const { items } = await kube.list('Pod', ENDED, METADATA_ONLY);
  await mapLimit(items, DELETIONS_AT_ONCE, (pod) => deletePod(kube, pod));
}

export function isOperatorPod({ metadata }: V1Pod): boolean {
  const hasLabels = Object.entries(OPERATOR_LABELS).every(([key, value]) => metadata?.labels?.[key] === value);
  return hasLabels && metadata?.namespace === OPERATOR.namespace;
}

/**
 * The scheduler gives the operator only Ready nodes, and a node becomes Ready only once the operator has created the
 * agent's CRDs. So this binds one pod that the scheduler has refused. Returns true once an up-to-date pod has a node,
 * or else what is missing. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function placeOperator(kube: KubeClient): Promise<true | string> {
  const [deployment, { items: pods }] = await Promise.all([
    unlessMissing(kube.get('Deployment', OPERATOR)),
    kube.list('Pod', { ...PODS, ...NOT_ENDED }),
  ]);
  if (deployment?.spec === undefined) return `the Deployment ${OPERATOR.name} does not exist`;
  if (deployment.spec.replicas === 0) return true;
  const wanted = revisionOf(deployment.spec.template);
  const current = pods.filter((pod) => revisionOf(pod) === wanted && pod.metadata?.deletionTimestamp === undefined);
  if (current.some(({ spec }) => spec?.nodeName)) return true;
  const pod = current.find(isUnschedulable);
  if (pod === undefined) return current.length === 0 ? 'it has no pod yet' : 'the scheduler has not seen its pods yet';
  const staying = pods.filter(({ metadata, spec }) => spec?.nodeName && metadata?.deletionTimestamp === undefined);
  const nodes = (await kube.list('Node')).items.filter(runsNewPods).filter(lacksAll(staying));
  // An older pod has the only node that works. The rollout continues when another node returns.
  if (nodes.length === 0 && staying.length > 0) return true;
  // Two pods on one node would need the same ports.
  const free = nodes.filter(lacksAll(pods));
  const node = free.find(({ spec }) => !spec?.unschedulable) ?? free[0];
  if (node === undefined) return 'no node can run it yet';
  await bind(kube, pod, node);
  return true;
}

function lacksAll(pods: readonly V1Pod[]): (node: V1Node) => boolean {
  return ({ metadata }) => !pods.some(({ spec }) => spec?.nodeName === metadata?.name);
}

/** The image and the settings decide which CRDs the operator creates. */
function revisionOf({ metadata, spec }: Pick<V1Pod, 'metadata' | 'spec'>): string {
  return `${spec?.containers[0]?.image} ${metadata?.annotations?.[CONFIG_ANNOTATION]}`;
}

function isUnschedulable({ status }: V1Pod): boolean {
  return status?.conditions?.some(({ type, status: is }) => type === 'PodScheduled' && is === 'False') ?? false;
}

/** A kubelet ignores NoSchedule taints, but rejects a pod during a shutdown and for a NoExecute taint. */
function runsNewPods({ spec, status }: V1Node): boolean {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  if (ready === undefined || ready.status === 'Unknown' || ready.message?.includes('shutting down')) return false;
  return (spec?.taints ?? []).every(({ key, effect }) => effect !== 'NoExecute' || key.endsWith('/not-ready'));
}

async function bind(kube: KubeClient, pod: V1Pod, node: V1Node): Promise<void> {
  const { name = '', namespace, uid } = pod.metadata ?? {};
  const target = { kind: 'Node', name: node.metadata?.name };
  const body = { apiVersion: 'v1', kind: 'Binding', metadata: { name, uid }, target };
  const path = objectPath(RESOURCES.Pod, { namespace, name, subresource: 'binding' });
  await kube.request(`bind pod ${name} to ${target.name}`, path, { method: 'POST', body });
}
