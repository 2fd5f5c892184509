// The smallest fixes for workloads, as patches where there is one.
import type { LabelSelector, RecordedBudget, RecordedWebhook, SpreadConstraint } from '../recording.ts';
import { type Group, keyOf, memo, type Workload } from './cluster.ts';
import type { Remedy } from './effects.ts';
import { sum } from './maps.ts';
import { poolOf } from './pools.ts';
import { HOSTNAME, labelOf, NAMESPACE_NAME, UNREACHABLE, ZONE } from './selectors.ts';
import { volumesOf } from './volumes.ts';

const TEMPLATE_HASH = 'pod-template-hash';
const PER_POD_LABEL =
  /^(pod-template-hash|controller-revision-hash|statefulset\.kubernetes\.io\/pod-name|apps\.kubernetes\.io\/pod-index)$/;
const DEFAULT_TOLERATION_SECONDS = 300;

export const ADD_CAPACITY: Remedy = { id: 'add-capacity', title: 'Add a node, or lower the requests of pods' };

export function nameOf({ name }: Workload): string {
  return `${name.kind} ${keyOf(name)}`;
}

export function advice(kind: string, { name }: Workload, title: string): Remedy {
  return { id: `${kind}/${name.kind}/${keyOf(name)}`, title };
}

export function replicasOf({ recorded, groups }: Workload): number {
  return recorded?.replicas ?? sum(groups.map(({ pods }) => pods.filter((pod) => !pod.recorded.terminating).length));
}

function canPatch({ name }: Workload): boolean {
  return name.kind === 'Deployment' || name.kind === 'StatefulSet';
}

function selectorOf({ workload, spec }: Group): LabelSelector {
  const matchLabels = Object.fromEntries(Object.entries(spec.labels).filter(([key]) => !PER_POD_LABEL.test(key)));
  return workload.recorded?.selector ?? { matchLabels };
}

/** Zones if the pod can use several, because pods in different zones are also on different nodes. */
function widestKey(group: Group): string | undefined {
  return [ZONE, HOSTNAME].find((key) => {
    const domains = poolOf(group).split(key);
    return domains.size > 1 && !domains.has(undefined);
  });
}

const spreadRemedies = memo((group: Group): Remedy[] => {
  const { workload, spec } = group;
  const name = nameOf(workload);
  if (workload.controller === 'none') return [advice('controller', workload, `Run ${name} as a Deployment`)];
  const key = widestKey(group);
  const isSingle = replicasOf(workload) < 2;
  if (volumesOf(group).singleWriter || workload.controller !== 'replicas' || workload.recorded?.nodeName) {
    const title = `Run replicas of ${name} on different nodes${spec.claims?.length ? ', each with its own copy of the data' : ''}`;
    return [advice('replicate', workload, title)];
  }
  if (key === undefined)
    return [advice('nodes', workload, `Add a second node that ${name} can run on, and a replica there`)];
  const where = key === ZONE ? 'zones' : 'nodes';
  const remedy = advice(
    'spread',
    workload,
    isSingle ? `Run 2 replicas of ${name}, spread over ${where}` : `Spread ${name} over ${where}`,
  );
  if (!canPatch(workload)) return [remedy];
  const constraint: SpreadConstraint = {
    maxSkew: 1,
    topologyKey: key,
    whenUnsatisfiable: 'DoNotSchedule',
    // Without this, a lost node is the global minimum and blocks replacements.
    nodeTaintsPolicy: 'Honor',
    labelSelector: selectorOf(group),
    // Without this, the old pods of a rollout count, and the new pods can end up on one node.
    ...(labelOf(spec.labels, TEMPLATE_HASH) !== undefined && { matchLabelKeys: [TEMPLATE_HASH] }),
  };
  const body = {
    spec: { ...(isSingle && { replicas: 2 }), template: { spec: { topologySpreadConstraints: [constraint] } } },
  };
  const spread = [...(spec.spread ?? []).filter(({ topologyKey }) => topologyKey !== key), constraint];
  return [
    {
      ...remedy,
      patch: { target: workload.name, type: 'strategic', body },
      edit: { workload, pod: { spread }, spreadOver: key },
    },
  ];
});

/** The fix for a workload that loses all its pods at once. */
export function replicate({ workload }: Group): Remedy[] {
  // During a rollout the groups differ, and the workload still gets one fix.
  return spreadRemedies(workload.groups[0] as Group);
}

export function leaveLostNodes({ workload, spec }: Group): Remedy {
  const remedy = advice('toleration', workload, `Let ${nameOf(workload)} leave a lost node: set tolerationSeconds`);
  if (!canPatch(workload)) return remedy;
  // The first toleration that matches counts.
  const bounded = {
    key: UNREACHABLE,
    operator: 'Exists',
    effect: 'NoExecute',
    tolerationSeconds: DEFAULT_TOLERATION_SECONDS,
  };
  const others = (spec.tolerations ?? []).filter(({ key }) => key !== UNREACHABLE);
  // A toleration of every taint would let the replacement be scheduled onto the lost node.
  if (others.some(({ key, effect }) => !key && effect !== 'NoExecute'))
    return { ...remedy, title: `Let ${nameOf(workload)} tolerate only the taints that it needs` };
  const tolerations = [bounded, ...others];
  const body = { spec: { template: { spec: { tolerations } } } };
  return { ...remedy, patch: { target: workload.name, type: 'merge', body }, edit: { workload, pod: { tolerations } } };
}

export function honorTaints({ workload, spec }: Group): Remedy {
  const hard = (spec.spread ?? []).filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule');
  const ignoring = hard.filter(({ nodeTaintsPolicy }) => nodeTaintsPolicy !== 'Honor');
  if (ignoring.length === 0 || !canPatch(workload) || hard.some(({ minDomains = 1 }) => minDomains > 1))
    return advice('spread-policy', workload, `Relax the topology spread of ${nameOf(workload)}: use ScheduleAnyway`);
  const topologySpreadConstraints = ignoring.map(({ topologyKey }) => ({ topologyKey, nodeTaintsPolicy: 'Honor' }));
  return {
    ...advice(
      'spread-policy',
      workload,
      `Let the topology spread of ${nameOf(workload)} ignore lost and cordoned nodes`,
    ),
    patch: {
      target: workload.name,
      type: 'strategic',
      body: { spec: { template: { spec: { topologySpreadConstraints } } } },
    },
    edit: { workload, pod: { spread: hard.map((one) => ({ ...one, nodeTaintsPolicy: 'Honor' })) } },
  };
}

export function allowOneEviction(budget: RecordedBudget): Remedy {
  const { minAvailable: _, ...rest } = budget;
  const target = { kind: 'PodDisruptionBudget', namespace: budget.namespace, name: budget.name };
  return {
    id: `budget/${keyOf(budget)}`,
    title: `Let PodDisruptionBudget ${keyOf(budget)} allow one eviction`,
    patch: { target, type: 'merge', body: { spec: { minAvailable: null, maxUnavailable: 1 } } },
    edit: { budget, to: { ...rest, maxUnavailable: 1 } },
  };
}

export function exemptNamespaces(webhook: RecordedWebhook, values: readonly string[]): Remedy {
  const { kind, configuration, name, namespaceSelector: old = {} } = webhook;
  const matchExpressions = [
    ...(old.matchExpressions ?? []),
    { key: NAMESPACE_NAME, operator: 'NotIn', values: [...values] },
  ];
  return {
    id: `webhook/${kind}/${configuration}/${name}`,
    title: `Exempt ${values.join(' and ')} from webhook ${name}`,
    patch: {
      target: { kind, name: configuration },
      type: 'strategic',
      body: { webhooks: [{ name, namespaceSelector: { matchExpressions } }] },
    },
    edit: { webhook, to: { ...webhook, namespaceSelector: { ...old, matchExpressions } } },
  };
}
