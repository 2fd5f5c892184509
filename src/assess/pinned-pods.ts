// Where pods could run if their local volumes went with them.
import { indexCluster, type Node } from './model/cluster.ts';
import { add } from './model/maps.ts';
import { domainOf, fits, freeResources, NO_PREEMPTION, nodeAffinityOf, plainShape } from './model/scheduler/pools.ts';
import { Rules } from './model/scheduler/rules.ts';
import { meetsTerms, tolerates } from './model/scheduler/selectors.ts';
import { volumesOf } from './model/scheduler/volumes.ts';
import { itemsOf, type Kind, type Kinds, type RecordedPod, type Recording } from './recording.ts';

export interface Candidate {
  readonly node: string;
  /** Why the scheduler would refuse it. Follows the node's name. */
  readonly obstacle?: string;
  /** Its other pods of the same workloads. */
  readonly replicas: number;
}

const RULES = {
  'host-port': 'has a pod with the same host port',
  'anti-affinity': 'is ruled out by pod anti-affinity',
  affinity: 'is ruled out by pod affinity',
  spread: 'is ruled out by a topology spread constraint',
} as const;

export function withItems<K extends Kind>(recording: Recording, kind: K, items: readonly Kinds[K][]): Recording {
  return { ...recording, objects: { ...recording.objects, [kind]: { seen: true, items } } };
}

/** `claims`: as `namespace/name`. */
export function usesAny(claims: readonly string[]): (pod: RecordedPod) => boolean {
  return (pod) => pod.claims?.some((name) => claims.includes(`${pod.namespace}/${name}`)) ?? false;
}

/** The recording in which these PersistentVolumes are tied to no node. */
export function withUnpinned(recording: Recording, names: readonly string[]): Recording {
  const volumes = itemsOf(recording, 'volumes').map((one) =>
    names.includes(one.name) ? { ...one, source: 'local', nodeAffinity: undefined } : one,
  );
  return withItems(recording, 'volumes', volumes);
}

/** The recording once the pods of these claims run on the node. */
export function withPodsOn(recording: Recording, claims: readonly string[], node: string): Recording {
  const pods = itemsOf(recording, 'pods').map((pod) => (usesAny(claims)(pod) ? { ...pod, node } : pod));
  return withItems(recording, 'pods', pods);
}

/** Each node that stays, for all pods of these claims together, and without preemption. */
export function candidatesFor(
  recording: Recording,
  claims: readonly string[],
  leaving: readonly string[],
): readonly Candidate[] {
  const cluster = indexCluster(recording);
  const groups = cluster.groups.filter(({ spec }) => usesAny(claims)(spec));
  const evicted = new Set(groups.flatMap(({ pods }) => pods));
  const nodes = [...cluster.nodes.values()];
  const evaluate = new Rules({
    cluster,
    kind: 'drain',
    nodes: new Set(nodes.filter(({ name }) => leaving.includes(name))),
    evicted,
  });
  const rules = groups
    .flatMap((group) => evaluate.of(group))
    // Pods that want only each other's company keep it.
    .filter(
      (rule) =>
        rule.kind !== 'affinity' || rule.occupiedDomains().length > 0 || !groups.some((one) => rule.groups.has(one)),
    );
  const requests = new Map<string, number>();
  for (const { group } of evicted) for (const [name, amount] of plainShape(group).requests) add(requests, name, amount);

  const obstacleOn = (node: Node): string | undefined => {
    if (!node.ready) return 'is not Ready';
    if (node.recorded.unschedulable) return 'is cordoned';
    const taint = node.taints.find((one) => groups.some(({ spec }) => !tolerates([one], spec.tolerations)));
    if (taint !== undefined) return `has the taint ${taint.key}`;
    if (!groups.flatMap(nodeAffinityOf).every((terms) => meetsTerms(node, terms)))
      return "does not match the pod's nodeSelector or node affinity";
    if (!groups.flatMap((group) => volumesOf(group).affinity).every((terms) => meetsTerms(node, terms)))
      return "cannot use the pod's other volumes";
    const free = freeResources(node, NO_PREEMPTION);
    const [lacking] =
      [...requests].find((one) => !fits(free, { id: '', requests: new Map([one]), level: NO_PREEMPTION })) ?? [];
    if (lacking !== undefined) return lacking === 'pods' ? 'has too many pods' : `has too little ${lacking}`;
    const broken = rules.find((rule) => !rule.allows(domainOf(node, rule.key)));
    return broken && RULES[broken.kind];
  };
  return nodes
    .filter(({ name }) => !leaving.includes(name))
    .map((node) => ({
      node: node.name,
      obstacle: obstacleOn(node),
      replicas: node.pods.filter(({ group }) => groups.some(({ workload }) => workload === group.workload)).length,
    }));
}
