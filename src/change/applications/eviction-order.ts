// A drain starts with the pods that may block it, so that one that cannot end has not stopped the others.
import { meets, requirementsOf } from '../../assess/model/scheduler/selectors.ts';
import { AVAILABILITY_ANNOTATION } from '../../assess/recording.ts';
import type { V1LabelSelector, V1Pod, V1PodDisruptionBudget } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { DrainOptions } from '../../cluster/nodes/drain.ts';
import { claimsOf } from '../../cluster/volumes/volumes.ts';
import { mapLimit } from '../../core/concurrency.ts';
import { serves } from './replicas.ts';
import { belongsTo, PARALLEL, type Workload } from './workloads.ts';

/** For one drain: first the pods that a budget holds, then the workloads that the gate paces, then the rest. */
export function evictionOrder(kube: () => Promise<KubeClient>, workloads: readonly Workload[]): DrainOptions['next'] {
  const started = new Map<string | undefined, V1Pod>();
  return async (pods, heldBack) => {
    // On a node that is down, waiting only delays the replacements.
    if (pods.length < 2 || !pods.some(serves)) return pods;
    const budgeted = heldByBudgets(pods, await readBudgets(await kube(), pods));
    const paced = workloads.filter((workload) => heldBack.some((pod) => belongsTo(pod, workload)));
    const first = budgeted.length > 0 ? budgeted : pods.filter((pod) => paced.some((one) => belongsTo(pod, one)));
    if (first.length === 0) return pods;
    const left = new Set(pods.map(({ metadata }) => metadata?.uid));
    const evicted = [...started].flatMap(([uid, pod]) => (left.has(uid) ? [] : pod));
    const next = pods.filter((pod) => first.includes(pod) || evicted.some((one) => isTiedTo(one, pod)));
    for (const pod of next) started.set(pod.metadata?.uid, pod);
    return next;
  };
}

async function readBudgets(kube: KubeClient, pods: readonly V1Pod[]): Promise<readonly V1PodDisruptionBudget[]> {
  const namespaces = [...new Set(pods.map(({ metadata }) => metadata?.namespace))];
  const lists = await mapLimit(namespaces, PARALLEL, (namespace) => kube.list('PodDisruptionBudget', { namespace }));
  return lists.flatMap(({ items }) => items);
}

/** The pods of the budgets that do not let all their pods on the node go at once. */
function heldByBudgets(pods: readonly V1Pod[], budgets: readonly V1PodDisruptionBudget[]): readonly V1Pod[] {
  const covers = ({ metadata, spec }: V1PodDisruptionBudget, pod: V1Pod) =>
    metadata?.namespace === pod.metadata?.namespace && selects(spec?.selector, pod);
  return pods.filter((pod) => {
    const [budget, second] = budgets.filter((one) => covers(one, pod));
    if (budget === undefined || servesItsNode(pod, budget)) return false;
    // The eviction API refuses a pod with several budgets.
    if (second !== undefined) return true;
    return pods.filter((one) => covers(budget, one)).length > (budget.status?.disruptionsAllowed ?? 0);
  });
}

/** Longhorn lifts the budget of a node's instance manager only after the pods with volumes have left. */
function servesItsNode({ metadata, spec }: V1Pod, budget: V1PodDisruptionBudget): boolean {
  const namesNode = Object.values(budget.spec?.selector?.matchLabels ?? {}).some((value) => value === spec?.nodeName);
  return namesNode || metadata?.annotations?.[AVAILABILITY_ANNOTATION] === 'per-node';
}

/** The replacement of `pod` cannot start elsewhere while `neighbour` stays: it needs its volume, or its company. */
function isTiedTo(pod: V1Pod, neighbour: V1Pod): boolean {
  const isNear = pod.metadata?.namespace === neighbour.metadata?.namespace;
  const terms = pod.spec?.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  return (
    (isNear && claimsOf(pod).some((claim) => claimsOf(neighbour).includes(claim))) ||
    terms.some(
      (term) => (isNear || term.namespaces || term.namespaceSelector) && selects(term.labelSelector, neighbour),
    )
  );
}

function selects(selector: V1LabelSelector | undefined, { metadata }: V1Pod): boolean {
  return selector !== undefined && meets(metadata?.labels ?? {}, requirementsOf(selector));
}
