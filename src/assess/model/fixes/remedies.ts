// The smallest fixes for workloads, as patches where there is one.

import {
  AVAILABILITY_ANNOTATION,
  type LabelSelector,
  type Manager,
  type RecordedBudget,
  type RecordedWebhook,
  type SpreadConstraint,
} from '../../recording.ts';
import {
  type Cluster,
  type Group,
  isStranded,
  keyOf,
  knowsNodes,
  type MemberSet,
  memo,
  type Node,
  objectName,
  type Pod,
  replicasOf,
  type Subject,
  servingPods,
  staysOnNode,
  type Workload,
} from '../cluster.ts';
import type { Edit, Remedy } from '../effects.ts';
import { memberSetOf } from '../patterns.ts';
import { domainOf, poolOf } from '../scheduler/pools.ts';
import { HOSTNAME, labelOf, NAMESPACE_NAME, UNREACHABLE, ZONE } from '../scheduler/selectors.ts';
import { volumesOf } from '../scheduler/volumes.ts';
import { timingsOf } from '../timing.ts';
import {
  autoscalerOf,
  lostData,
  managerOf,
  replicaCautions,
  rolloutCautions,
  singletonSign,
  stateSign,
  unrecorded,
  whereToChange,
} from './caution.ts';

const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';
const TEMPLATE_HASH = 'pod-template-hash';
const PER_POD_LABEL =
  /^(pod-template-hash|controller-revision-hash|statefulset\.kubernetes\.io\/pod-name|apps\.kubernetes\.io\/pod-index)$/;

export const ADD_NODES: Remedy = { id: 'add-nodes', title: 'Add nodes' };
export const ADD_CAPACITY: Remedy = { id: 'add-capacity', title: 'Add a node, or lower the requests of pods' };

type Named = Pick<Workload, 'name'>;

export const nameOf = ({ name }: Named): string => objectName(name);

export function advice(kind: string, { name }: Named, title: string, action: string = kind): Remedy {
  return { id: `${kind}/${name.kind}/${keyOf(name)}`, title, action, subject: name };
}

/** With a caution, the patch is only a draft. */
function offer(remedy: Remedy, patch: NonNullable<Remedy['patch']>, edit: Edit, cautions: readonly string[]): Remedy {
  return cautions.length === 0
    ? { ...remedy, patch, edit }
    : { ...remedy, draft: patch, edit, note: [...new Set(cautions)].join(' ') };
}

/** Advice without a patch still says where the change belongs. */
function noted(remedy: Remedy, group: Group, ...notes: readonly string[]): Remedy {
  const manager = managerOf(group);
  const note = [...notes, ...(manager ? [whereToChange(manager)] : [])].join(' ');
  return note === '' ? remedy : { ...remedy, note };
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

/** A pod that keeps its name or its volume until its end is confirmed. */
const isStuck = (pod: Pod): boolean =>
  isStranded(pod) && (pod.group.workload.controller === 'stateful' || !!pod.recorded.claims);

/** The taint is no command to copy: while the machine runs, a second pod would write to the same data. */
export function recover({ name, pods, recorded }: Node): Remedy {
  const remedy = { id: `node/${name}`, action: 'node', subject: { kind: 'Node', name } };
  if (recorded.reason !== undefined) return { ...remedy, title: `Repair the kubelet or the runtime of node ${name}` };
  const notes = pods.filter(isStuck).map(({ recorded: pod, group }) => {
    const loss =
      volumesOf(group).affinity.length > 0 && !volumesOf(group).zonal ? 'its volume is local' : lostData(group);
    return `Pod ${keyOf(pod)} waits for it${loss ? `; ${loss}` : ''}.`;
  });
  const note = [...notes.slice(0, 3), `The taint is ${OUT_OF_SERVICE}=nodeshutdown:NoExecute.`].join(' ');
  return { ...remedy, title: `Bring node ${name} back, or make sure that it is off and taint it out-of-service`, note };
}

/** For the pods of these groups that are not ready. */
export function repair(groups: readonly Group[]): Remedy[] {
  const unready = groups.flatMap(({ pods }) => pods.filter(({ serving }) => !serving));
  const waiting = unready.filter((pod) => isStuck(pod) || (isStranded(pod) && unready.every(isStranded)));
  if (waiting.length > 0) return [...new Set(waiting.flatMap(({ node }) => node ?? []))].map(recover);
  const { workload } = unready[0]?.group ?? (groups[0] as Group);
  return [advice('unready', workload, `Repair the pods of ${nameOf(workload)} that are not ready`)];
}

export function useService(client: Named, instead: string): Remedy {
  const title = `Point ${nameOf(client)} at a Service that fails over, not at ${instead}`;
  return advice('use-service', client, title, `replace ${instead}`);
}

/** No patch: a member's data may be tied to its node, and all members must not restart at once. */
export function spreadMembers({ name, groups, size, pattern }: MemberSet): Remedy[] {
  const [group] = groups as [Group];
  const pods = servingPods(groups);
  const who = objectName(name);
  if (pods.length < size) return repair(groups);
  const remedy = (action: string, title: string, ...notes: string[]) => [
    noted(advice('members', { name }, title, action), group, ...notes),
  ];
  if (pattern === 'sharded') return remedy('standbys', `Give each member of ${who} a standby on another node`);
  if (pattern === 'majority' && size === 2) return remedy('add-member', `Run three members of ${who}`);
  const how = 'Move one member at a time, and wait until it has caught up.';
  if (new Set(pods.map(({ node }) => node)).size < pods.length)
    return remedy('separate-members', `Run the members of ${who} on different nodes`, 'Add pod anti-affinity.', how);
  const zones = new Set(pods.map(({ node }) => node?.zone)).size;
  const wanted = pattern === 'majority' || pattern === 'unknown' ? 3 : 2;
  const isSpread = zones >= wanted && zones === pods.length;
  return isSpread || group.cluster.zones.size < 2
    ? []
    : remedy(`members-in-${wanted}-zones`, `Spread the members of ${who} evenly over ${wanted} zones`, how);
}

export function declare({ name }: MemberSet): Remedy {
  const note = `Annotate it with ${AVAILABILITY_ANNOTATION}: majority, primary-standby, independent, or sharded if it needs all.`;
  return { ...advice('declare', { name }, `Say how many pods ${nameOf({ name })} needs`), note };
}

/** What to do instead of a second replica. */
function instead(group: Group): Remedy | undefined {
  const { workload, spec } = group;
  const name = nameOf(workload);
  if (workload.controller === 'other' && spec.transient)
    return advice('fence', workload, `Fence lost nodes, so that ${name} can restart elsewhere`);
  const [state, singleton] = [stateSign(group, false), singletonSign(group)];
  if (state !== undefined) {
    const title = spec.claims?.length
      ? `Run replicas of ${name} on different nodes, each with its own copy of the data`
      : `Replicate the data of ${name}, or keep it outside the pod`;
    const note = `It ${state}. More replicas alone may split its data: use the application's own replication.`;
    return noted(advice('replicate', workload, title), group, note);
  }
  const note = `It ${singleton}. Use leader election, or lower tolerationSeconds, or accept the outage.`;
  return (
    (singleton && noted(advice('singleton', workload, `Check whether ${name} can run twice`), group, note)) || undefined
  );
}

const spreadRemedies = memo((group: Group): Remedy[] => {
  const { workload, spec, cluster } = group;
  const name = nameOf(workload);
  if (workload.controller === 'none') {
    const state = stateSign(group);
    return [
      noted(advice('controller', workload, `Run ${name} with a controller`), group, ...(state ? [`It ${state}.`] : [])),
    ];
  }
  if (staysOnNode(workload)) return [noted(advice('more-nodes', workload, `Run ${name} on more nodes`), group)];
  const set = memberSetOf(group);
  if (set !== undefined) return spreadMembers(set);
  const isSingle = replicasOf(workload) < 2;
  const homes = servingPods(workload.groups).map(({ node }) => node);
  if (!isSingle && homes.length < 2) return repair(workload.groups);
  const other = isSingle ? instead(group) : undefined;
  if (other !== undefined) return [other];
  if (workload.recorded?.nodeName) return [];
  if (volumesOf(group).singleWriter)
    return [
      noted(
        advice('replicate', workload, `Give the pods of ${name} a volume that several nodes can use`, 'share-volume'),
        group,
      ),
    ];
  const key = knowsNodes(cluster) ? widestKey(group) : HOSTNAME;
  if (key === undefined)
    return [
      cluster.nodes.size < 2 ? ADD_NODES : advice('nodes', workload, `Add a second node that ${name} can run on`),
    ];
  if (new Set(homes.map((node) => node && (domainOf(node, key) ?? node))).size > 1) return [];
  const where = key === ZONE ? 'zones' : 'nodes';
  const title = isSingle ? `Run 2 replicas of ${name}, spread over ${where}` : `Spread ${name} over ${where}`;
  const remedy = advice('spread', workload, title, `${isSingle ? 'scale' : 'spread'}-over-${where}`);
  const hasRule = spec.spread?.some(
    (one) => one.topologyKey === key && one.whenUnsatisfiable === 'DoNotSchedule' && one.maxSkew === 1,
  );
  const rebalance = `Delete one pod of ${name}: its pods are closer than its topology spread asks`;
  if (!isSingle && hasRule) return [advice('rebalance', workload, rebalance)];
  return [canPatch(workload) ? spreadPatch(remedy, group, key) : noted(remedy, group)];
});

function spreadPatch(remedy: Remedy, group: Group, key: string): Remedy {
  const { workload, spec } = group;
  const isSingle = replicasOf(workload) < 2;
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
  const replicas = isSingle && autoscalerOf(group) === undefined && { replicas: 2 };
  const body = { spec: { ...replicas, template: { spec: { topologySpreadConstraints: [constraint] } } } };
  const spread = [...(spec.spread ?? []).filter(({ topologyKey }) => topologyKey !== key), constraint];
  const own = rolloutCautions(group);
  const more = isSingle && (own.length === 0 || autoscalerOf(group)) ? replicaCautions(group) : [];
  const edit = { workload, pod: { spread }, spreadOver: key };
  return offer(remedy, { target: workload.name, type: 'strategic', body }, edit, [...more, ...own]);
}

/** The fix for a workload that loses all its pods at once, or all those of the subject. */
export function replicate({ workload }: Group, subject?: Subject): Remedy[] {
  const isPart = subject?.service && servingPods(workload.groups).some(({ group }) => !subject.groups.includes(group));
  const key = subject && keyOf(subject.name);
  if (isPart) return [{ id: `selector/${key}`, title: `Let Service ${key} select pods on other nodes too` }];
  // During a rollout the groups differ, and the workload still gets one fix.
  return spreadRemedies(workload.groups[0] as Group);
}

export function leaveLostNodes(group: Group): Remedy {
  const { workload, spec } = group;
  const remedy = advice('toleration', workload, `Let ${nameOf(workload)} leave a lost node: set tolerationSeconds`);
  if (!canPatch(workload)) return remedy;
  // The first toleration that matches counts.
  const bounded = {
    key: UNREACHABLE,
    operator: 'Exists',
    effect: 'NoExecute',
    tolerationSeconds: timingsOf(group.cluster).tolerationSeconds,
  };
  const others = (spec.tolerations ?? []).filter(({ key }) => key !== UNREACHABLE);
  // A toleration of every taint would let the replacement be scheduled onto the lost node.
  if (others.some(({ key, effect }) => !key && effect !== 'NoExecute'))
    return { ...remedy, action: 'taints', title: `Let ${nameOf(workload)} tolerate only the taints that it needs` };
  const tolerations = [bounded, ...others];
  const body = { spec: { template: { spec: { tolerations } } } };
  const sign = stateSign(group) ?? singletonSign(group);
  const cautions = sign
    ? [`It ${sign}. A second copy would start while the first may still run.`]
    : rolloutCautions(group);
  return offer(remedy, { target: workload.name, type: 'merge', body }, { workload, pod: { tolerations } }, cautions);
}

export function honorTaints(group: Group): Remedy {
  const { workload, spec } = group;
  const hard = (spec.spread ?? []).filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule');
  const ignoring = hard.filter(({ nodeTaintsPolicy }) => nodeTaintsPolicy !== 'Honor');
  if (ignoring.length === 0 || !canPatch(workload) || hard.some(({ minDomains = 1 }) => minDomains > 1))
    return advice(
      'spread-policy',
      workload,
      `Relax the topology spread of ${nameOf(workload)}: use ScheduleAnyway`,
      'relax-spread',
    );
  const topologySpreadConstraints = ignoring.map(({ topologyKey }) => ({ topologyKey, nodeTaintsPolicy: 'Honor' }));
  return offer(
    advice('spread-policy', workload, `Let the topology spread of ${nameOf(workload)} ignore lost and cordoned nodes`),
    { target: workload.name, type: 'strategic', body: { spec: { template: { spec: { topologySpreadConstraints } } } } },
    { workload, pod: { spread: hard.map((one) => ({ ...one, nodeTaintsPolicy: 'Honor' })) } },
    rolloutCautions(group),
  );
}

function objectCautions(cluster: Cluster, { manager }: { manager?: Manager }): string[] {
  return [(manager ? whereToChange(manager) : unrecorded(cluster)) ?? []].flat();
}

export function allowOneEviction(budget: RecordedBudget, group: Group): Remedy {
  const { minAvailable: _, ...rest } = budget;
  const target = { kind: 'PodDisruptionBudget', namespace: budget.namespace, name: budget.name };
  const sign = stateSign(group) ?? singletonSign(group);
  const title = `Let PodDisruptionBudget ${keyOf(budget)} allow one eviction`;
  const guards = sign ? [`It ${sign}, so the budget may be meant to stop drains.`] : [];
  return offer(
    { id: `budget/${keyOf(budget)}`, title, action: 'budget', subject: target },
    { target, type: 'merge', body: { spec: { minAvailable: null, maxUnavailable: 1 } } },
    { budget, to: { ...rest, maxUnavailable: 1 } },
    [...guards, ...objectCautions(group.cluster, budget)],
  );
}

export function exemptNamespaces(cluster: Cluster, webhook: RecordedWebhook, values: readonly string[]): Remedy {
  const { kind, configuration, name, namespaceSelector: old = {} } = webhook;
  const matchExpressions = [
    ...(old.matchExpressions ?? []),
    { key: NAMESPACE_NAME, operator: 'NotIn', values: [...values] },
  ];
  const body = { webhooks: [{ name, namespaceSelector: { matchExpressions } }] };
  const mutates = kind === 'MutatingWebhookConfiguration' ? ['Check that pods there work without its changes.'] : [];
  return offer(
    { id: `webhook/${kind}/${configuration}/${name}`, title: `Exempt ${values.join(' and ')} from webhook ${name}` },
    { target: { kind, name: configuration }, type: 'strategic', body },
    { webhook, to: { ...webhook, namespaceSelector: { ...old, matchExpressions } } },
    [...objectCautions(cluster, webhook), ...mutates],
  );
}
