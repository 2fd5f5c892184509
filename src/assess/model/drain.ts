// A drain, as `kubectl drain --ignore-daemonsets --delete-emptydir-data` does it.
import { type Budget, budgetsOf, refuses } from './budgets.ts';
import { type Cluster, type Group, isSeen, keyOf, type Node, type Pod, type Subject, staysOnNode } from './cluster.ts';
import { type Effect, type Fate, unknown } from './effects.ts';
import { Fates } from './fates.ts';
import { type Result, unseenPods } from './loss.ts';
import { append, sum } from './maps.ts';
import { advice, allowOneEviction, nameOf, replicate } from './remedies.ts';
import { preemptionEffects, subjectEffects } from './subjects.ts';

function blocks({ workload }: Group, fate: Omit<Fate, 'outcome'>, accepted = workload.accepted): Effect {
  return {
    subject: workload.name,
    outcome: 'keeps-serving',
    blocksDrain: true,
    ...fate,
    ...(accepted !== undefined && { accepted }),
  };
}

/** Why the pod cannot be evicted, whatever happens to the others. */
function refusal(pod: Pod): Effect | undefined {
  const { group } = pod;
  const { workload } = group;
  if (workload.controller === 'none')
    return blocks(group, {
      cause: 'bare-pod',
      why: 'no controller replaces it, so only a forced drain evicts it',
      remedies: replicate(group),
    });
  const budgets = budgetsOf(group);
  const [budget] = budgets;
  if (budgets.length > 1) {
    const why = `the eviction API refuses a pod with several PodDisruptionBudgets: ${budgets.map(({ recorded }) => recorded.name).join(', ')}`;
    return blocks(group, {
      cause: 'several-budgets',
      why,
      remedies: [advice('budgets', workload, `Keep one PodDisruptionBudget for ${nameOf(workload)}`)],
    });
  }
  if (budget === undefined || !refuses(budget, pod)) return undefined;
  const { recorded, healthy, desired, expected } = budget;
  const figures =
    desired === Infinity ? '' : `: it needs ${desired} ready, and there ${healthy === 1 ? 'is' : 'are'} ${healthy}`;
  const remedies =
    healthy < expected && desired < expected
      ? [advice('unready', workload, `Repair the pods of ${nameOf(workload)} that are not ready`)]
      : [allowOneEviction(recorded), ...(expected < 2 ? replicate(group) : [])];
  const why = `PodDisruptionBudget ${recorded.name} allows no eviction${figures}`;
  return blocks(group, { cause: 'budget', why, remedies }, recorded.accepted ?? workload.accepted);
}

/** A budget lets the next pod go only when a replacement is ready. The drain ends if enough of them return. */
function stall({ recorded, healthy, desired }: Budget, pods: readonly Pod[], fates: Fates): Effect | undefined {
  const allowed = healthy - desired;
  if (pods.length <= allowed) return undefined;
  const groups = [...new Set(pods.map(({ group }) => group))];
  const podsOf = (some: readonly Group[]) => sum(some.map((group) => fates.stopped.get(group)?.length ?? 0));
  const stuck = groups.filter((group) => fates.of(group).outcome === 'stays-down');
  const unsure = groups.filter(
    (group) => fates.of(group).outcome !== 'returns' || fates.placements.byGroup.get(group)?.placed !== 'all',
  );
  const [group] = podsOf(stuck) > allowed ? stuck : unsure;
  if (group === undefined || podsOf(unsure) < allowed) return undefined;
  const { outcome, why, remedies } = fates.of(group);
  const waits = `PodDisruptionBudget ${recorded.name} waits for a replacement`;
  const effect = blocks(
    group,
    { cause: 'budget-waits', why: `${waits} that does not come: ${why}`, remedies },
    recorded.accepted,
  );
  if (podsOf(stuck) > allowed) return effect;
  return {
    ...effect,
    outcome: 'unknown',
    blocksDrain: false,
    why: `${waits} that may not come${outcome === 'returns' ? '' : `: ${why}`}`,
  };
}

export function simulateDrain(cluster: Cluster, node: Node): Result {
  const refusals = new Map<string, Effect>();
  const stopped = node.pods.filter((pod) => {
    if (staysOnNode(pod.group.workload) || pod.recorded.terminating) return false;
    const effect = refusal(pod);
    if (effect !== undefined) refusals.set(`${effect.subject.kind}/${keyOf(effect.subject)}`, effect);
    return effect === undefined;
  });
  const budgeted = new Map<Budget, Pod[]>();
  for (const pod of stopped)
    for (const budget of pod.serving ? budgetsOf(pod.group) : []) append(budgeted, budget, pod);
  // Its pods cannot all be gone at once if they are more than their budget allows.
  const isPaced = (subject: Subject) =>
    [...budgeted].some(
      ([{ healthy, desired }, pods]) =>
        pods.filter(({ group }) => group.subjects.includes(subject)).length > healthy - desired &&
        healthy <= subject.serving,
    );
  const fates = new Fates(
    { cluster, kind: 'drain', nodes: new Set([node]), evicted: new Set(stopped) },
    { stopped, isPaced },
  );
  const unseen = stopped.some(({ recorded }) => !isSeen(cluster.recording, 'budgets', recorded.namespace))
    ? [
        {
          subject: { kind: 'Cluster', name: 'Pods' },
          ...unknown('not-seen', 'the PodDisruptionBudgets were not seen, and one may block the drain'),
        },
      ]
    : [];
  const effects = [
    ...refusals.values(),
    ...[...budgeted].flatMap(([budget, pods]) => stall(budget, pods, fates) ?? []),
    ...subjectEffects(cluster, fates).values(),
    ...preemptionEffects(fates),
    ...unseen,
    ...unseenPods(cluster),
  ];
  // Static pods stay, so a drain does not touch the control plane.
  return { api: 'keeps-serving', effects };
}
