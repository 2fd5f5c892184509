// A drain, as `kubectl drain --ignore-daemonsets --delete-emptydir-data` does it.

import { type Cluster, type Group, isSeen, keyOf, type Node, type Pod, type Subject, staysOnNode } from '../cluster.ts';
import { type Effect, type Forecast, unknown, unseen } from '../effects.ts';
import { advice, allowOneEviction, nameOf, repair, replicate } from '../fixes/remedies.ts';
import { Forecasts } from '../forecasts.ts';
import { append, sum } from '../maps.ts';
import { isPerNode, isReleasedByOperator } from '../patterns.ts';
import { clusterEffects, reportedEffects, subjectEffects } from '../subjects.ts';
import { type Budget, budgetsOf, refuses } from './budgets.ts';
import { type Result, unseenPods } from './loss.ts';

function blocks({ workload }: Group, forecast: Omit<Forecast, 'outcome'>, accepted = workload.accepted): Effect {
  return {
    subject: workload.name,
    outcome: 'keeps-serving',
    blocksDrain: true,
    ...forecast,
    ...(accepted !== undefined && { accepted }),
  };
}

/** Why the pod can never be evicted: it has no controller, or its PodDisruptionBudget refuses. */
function refusal(pod: Pod): Effect | undefined {
  const { group } = pod;
  const { workload } = group;
  const bare = { cause: 'bare-pod', why: 'no controller replaces it, so only a forced drain evicts it' };
  if (workload.controller === 'none') return blocks(group, { ...bare, remedies: replicate(group) });
  const budgets = isReleasedByOperator(group) ? [] : budgetsOf(group);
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
  const { recorded, healthy, desired, expected, groups } = budget;
  if (workload.controller === 'other' && group.spec.transient) {
    const why = `PodDisruptionBudget ${recorded.name} holds it until its controller has moved it`;
    return { ...blocks(group, unknown('instance', why), recorded.accepted), blocksDrain: false };
  }
  const unready = groups.find(({ pods }) => pods.some(({ serving, recorded: one }) => !serving && !one.terminating));
  const figures =
    desired === Infinity ? '' : `: it needs ${desired} ready, and there ${healthy === 1 ? 'is' : 'are'} ${healthy}`;
  const secondReplica = expected < 2 ? replicate(group).filter(({ edit }) => edit) : [];
  const remedies =
    unready && desired < expected
      ? repair([unready])
      : [
          ...(recorded.minAvailable === 1 && secondReplica.length > 0 ? [] : [allowOneEviction(recorded, group)]),
          ...secondReplica,
        ];
  const why = `PodDisruptionBudget ${recorded.name} allows no eviction${figures}`;
  return blocks(group, { cause: 'budget', why, remedies }, recorded.accepted ?? workload.accepted);
}

/** A budget allows the next eviction only when a replacement is ready, so the drain needs enough replacements. */
function stall({ recorded, healthy, desired }: Budget, pods: readonly Pod[], forecasts: Forecasts): Effect | undefined {
  const allowed = healthy - desired;
  if (pods.length <= allowed) return undefined;
  const groups = [...new Set(pods.map(({ group }) => group))];
  const podsOf = (some: readonly Group[]) => sum(some.map((group) => forecasts.stopped.get(group)?.length ?? 0));
  const stuck = groups.filter((group) => forecasts.of(group).outcome === 'stays-down');
  const unsure = groups.filter(
    (group) => forecasts.of(group).outcome !== 'returns' || forecasts.placements.byGroup.get(group)?.placed !== 'all',
  );
  const [group] = podsOf(stuck) > allowed ? stuck : unsure;
  if (group === undefined || podsOf(unsure) < allowed) return undefined;
  const { outcome, why, remedies } = forecasts.of(group);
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
    if (staysOnNode(pod.group.workload) || isPerNode(pod.group) || pod.recorded.terminating) return false;
    const effect = refusal(pod);
    if (effect !== undefined) refusals.set(`${effect.subject.kind}/${keyOf(effect.subject)}`, effect);
    return effect === undefined;
  });
  const budgeted = new Map<Budget, Pod[]>();
  for (const pod of stopped)
    for (const budget of pod.serving && !isReleasedByOperator(pod.group) ? budgetsOf(pod.group) : [])
      append(budgeted, budget, pod);
  // A subject keeps the pods on the node that their budget does not allow to be evicted at once.
  const keptByBudget = (subject: Subject) =>
    sum(
      [...budgeted].map(([{ healthy, desired }, pods]) => {
        const own = healthy > subject.serving ? [] : pods.filter(({ group }) => group.subjects.includes(subject));
        return Math.max(0, own.length - (healthy - desired));
      }),
    );
  const forecasts = new Forecasts(
    { cluster, kind: 'drain', nodes: new Set([node]), evicted: new Set(stopped) },
    { stopped, keptByBudget },
  );
  const isBlind = stopped.some(({ recorded }) => !isSeen(cluster.recording, 'budgets', recorded.namespace));
  const effects = [
    ...refusals.values(),
    ...[...budgeted].flatMap(([budget, pods]) => stall(budget, pods, forecasts) ?? []),
    ...reportedEffects(subjectEffects(cluster, forecasts)),
    ...clusterEffects(forecasts),
    ...(isBlind ? [unseen('the PodDisruptionBudgets were not seen, and one may block the drain')] : []),
    ...unseenPods(cluster),
  ];
  // Static pods stay, so a drain does not touch the control plane.
  return { api: 'keeps-serving', effects };
}
