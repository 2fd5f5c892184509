// Which workloads depend on one node or zone, and which evictions end that. Pure.

import {
  type Cluster,
  type Group,
  type MemberSet,
  type Node,
  objectName,
  type Pod,
  replicasOf,
  servingPods,
  staysOnNode,
  workloadsOf,
} from './cluster.ts';
import { budgetsOf, refuses } from './failures/budgets.ts';
import { stateSign } from './fixes/caution.ts';
import { isPerNode, memberSetOf, memberSets, neededBy } from './patterns.ts';
import { place } from './scheduler/placement.ts';

/** Pods that should not share a node or a zone. */
export interface Spread {
  /** Stored in the cluster between two runs. */
  readonly id: string;
  /** `Deployment shop/web` */
  readonly workload: string;
  /** What one failure must not take: all replicas, their majority, or a primary with the operator that replaces it. */
  readonly kind: 'replicas' | 'majority' | 'operator';
  readonly topology: 'node' | 'zone';
  /** The nodes whose drain can change it. */
  readonly nodes: readonly string[];
  /** The node or zone that has too many of the pods. */
  readonly crowdedIn: string | undefined;
  /** One of their pods has to move. */
  readonly groups: readonly Group[];
}

/** One eviction for each spread. The replacements fit outside `avoided`, all at once. */
export interface Batch {
  readonly avoided: readonly Node[];
  readonly spreads: readonly Spread[];
}

const nodesOf = (groups: readonly Group[]): Node[] => servingPods(groups).flatMap(({ node }) => node ?? []);
const namesOf = (nodes: readonly Node[]): string[] => nodes.map(({ name }) => name);
const isAccepted = ({ workload }: Group): boolean => workload.accepted !== undefined;

/** Zones come first, because a pod that leaves its zone leaves its node too. */
export function spreadsOf(cluster: Cluster): readonly Spread[] {
  const sets = memberSets(cluster).filter(({ groups }) => !groups.some(isAccepted));
  const replicated = workloadsOf(cluster)
    .filter((one) => replicasOf(one) > 1 && !staysOnNode(one) && one.controller !== 'job')
    .filter(({ groups }) => !groups.some((group) => memberSetOf(group) || isPerNode(group) || isAccepted(group)));
  const topologies = cluster.zones.size > 0 ? (['zone', 'node'] as const) : (['node'] as const);
  return [
    ...topologies.flatMap((topology) => [
      ...sets.filter((set) => neededBy(set) > 1).map((set) => replicaSpread(set, topology, neededBy(set))),
      ...[...replicated, ...sets].map((one) => replicaSpread(one, topology, 1)),
    ]),
    ...sets.filter(({ operator, primary }) => operator.length > 0 && primary.length > 0).map(operatorSpread),
  ];
}

function replicaSpread(
  { name, groups }: Pick<MemberSet, 'name' | 'groups'>,
  topology: Spread['topology'],
  needed: number,
): Spread {
  const nodes = nodesOf(groups);
  const counts = new Map<string, number>();
  for (const domain of nodes.flatMap((node) => (topology === 'node' ? node.name : (node.zone ?? []))))
    counts.set(domain, (counts.get(domain) ?? 0) + 1);
  const [crowdedIn] = [...counts].find(([, pods]) => nodes.length - pods < needed) ?? [];
  const [workload, kind] = [objectName(name), needed > 1 ? 'majority' : 'replicas'] as const;
  return { id: `${kind} ${topology} ${workload}`, workload, kind, topology, nodes: namesOf(nodes), crowdedIn, groups };
}

function operatorSpread({ name, operator, primary }: MemberSet): Spread {
  const [operators, primaries] = [namesOf(nodesOf(operator)), namesOf(nodesOf(primary))];
  return {
    id: `operator node ${objectName(name)}`,
    workload: objectName(name),
    kind: 'operator',
    topology: 'node',
    nodes: [...operators, ...primaries],
    crowdedIn: primaries.find((node) => operators.length > 0 && operators.every((one) => one === node)),
    groups: operator,
  };
}

/** The workload that loses a pod: for a database, its operator. */
export function movedWorkload({ groups }: Spread): string {
  return objectName(replacedPod(groups).group.workload.name);
}

/** The pod to evict. A crowded spread always has a ready one. */
const replacedPod = (groups: readonly Group[]): Pod => servingPods(groups)[0] as Pod;

function operatedSets(cluster: Cluster, { groups }: Spread): readonly MemberSet[] {
  return memberSets(cluster).filter(({ operator }) => operator.some((group) => groups.includes(group)));
}

/** The nodes that an evicted pod must not land on. A database's operator avoids the nodes of all its primaries. */
function avoidedNodes(cluster: Cluster, spread: Spread): readonly Node[] {
  const { kind, topology, crowdedIn = '', groups } = spread;
  if (topology === 'zone') return cluster.zones.get(crowdedIn) ?? [];
  return [
    ...new Set(nodesOf(kind === 'operator' ? operatedSets(cluster, spread).flatMap(({ primary }) => primary) : groups)),
  ];
}

function fits(cluster: Cluster, { avoided, spreads }: Batch): boolean {
  const pods = spreads.map(({ groups }) => replacedPod(groups));
  const disruption = { cluster, kind: 'drain', nodes: new Set(avoided), evicted: new Set(pods) } as const;
  const { byGroup } = place(disruption, new Map(pods.map(({ group }) => [group, 1])));
  return pods.map(({ group }) => byGroup.get(group)).every((found) => found?.placed === 'all' && !found.preempts);
}

export function lacksReadyPods({ groups }: Spread): boolean {
  const { workload } = replacedPod(groups).group;
  return servingPods(workload.groups).length < replicasOf(workload);
}

/** Why no pod of a crowded spread is evicted. */
export function whyNotMoved(cluster: Cluster, spread: Spread): string | undefined {
  const pod = replacedPod(spread.groups);
  const { group } = pod;
  const { spec, workload } = group;
  const it = spread.kind === 'operator' ? 'the operator' : 'it';
  if (lacksReadyPods(spread)) return `${it} has pods that are not ready`;
  // The youngest pod goes, and the drain has just given that one a new emptyDir.
  const state = stateSign({ ...group, spec: { ...spec, storage: spec.storage?.filter((one) => one !== 'emptyDir') } });
  if (state !== undefined) return `${it} ${state}`;
  if (workload.controller !== 'replicas') return 'an operator manages its pods';
  if (new Set(workload.groups.map((one) => one.spec.owner?.name)).size > 1) return `${it} is in a rollout`;
  if (spec.schedulerName !== undefined || spec.uses !== undefined)
    return `quorate cannot predict where ${it} is scheduled`;
  const degraded = operatedSets(cluster, spread).find(({ groups, size }) => servingPods(groups).length < size);
  if (degraded !== undefined) return `${objectName(degraded.name)} is degraded, and needs its operator`;
  const budget = budgetsOf(group).find((one) => refuses(one, pod));
  if (budget !== undefined) return `PodDisruptionBudget ${budget.recorded.name} allows no eviction`;
  if (fits(cluster, { avoided: avoidedNodes(cluster, spread), spreads: [spread] })) return undefined;
  return spread.kind === 'operator'
    ? 'no node without a primary fits the operator'
    : `no other ${spread.topology} fits its pods`;
}

/** The first spread that can be restored, with those that avoid the same nodes. */
export function nextBatch(cluster: Cluster, crowded: readonly Spread[]): Batch | undefined {
  const movable = crowded.filter((spread) => whyNotMoved(cluster, spread) === undefined);
  const [first, ...others] = movable;
  if (first === undefined) return undefined;
  const avoided = avoidedNodes(cluster, first);
  const spreads = [first];
  // Two evictions would count on the same allowance of a shared budget.
  const claims = ({ groups }: Spread): unknown[] => groups.flatMap((group) => [group.workload, ...budgetsOf(group)]);
  for (const spread of others) {
    const isAlike = namesOf(avoidedNodes(cluster, spread)).join() === namesOf(avoided).join();
    const taken = new Set(spreads.flatMap(claims));
    if (!isAlike || claims(spread).some((one) => taken.has(one))) continue;
    if (fits(cluster, { avoided, spreads: [...spreads, spread] })) spreads.push(spread);
  }
  return { avoided, spreads };
}

/** The crowded spreads that one eviction would restore. */
export function restorableSpreads(cluster: Cluster): readonly Spread[] {
  return spreadsOf(cluster).filter((one) => one.crowdedIn !== undefined && whyNotMoved(cluster, one) === undefined);
}
