// The nodes that pass a pod's node affinity, taint and volume filters, and their free resources.
import type { NodeSelectorTerm, Resources } from '../../recording.ts';
import { type Cluster, type Group, memo, type Node } from '../cluster.ts';
import { add, append } from '../maps.ts';
import { LabelIndex, labelOf, meetsTerms, requirementsOf, tolerates } from './selectors.ts';
import { volumesOf } from './volumes.ts';

export type Amounts = ReadonlyMap<string, number>;

/** A pod's requests. Pods with a priority below `level` use no resources, because this pod can preempt them. */
export interface Shape {
  readonly id: string;
  readonly requests: Amounts;
  readonly level: number;
}

export const NO_PREEMPTION = Number.NEGATIVE_INFINITY;
/** A topology key whose domains are the nodes themselves. No label has this name. */
export const EACH_NODE = '';

export function domainOf(node: Node, key: string): string | undefined {
  return key === EACH_NODE ? node.name : labelOf(node.labels, key);
}

export function shapeOf(requests: Resources = {}, level = NO_PREEMPTION): Shape {
  const entries = Object.entries({ ...requests, pods: 1 }).filter(([, amount]) => amount > 0);
  return { id: `${level} ${entries.join(' ')}`, requests: new Map(entries), level };
}

const shapes = memo((_: Cluster) => new Map<string, Shape>());

export const plainShape = memo(({ cluster, spec }: Group): Shape => {
  const shape = shapeOf(spec.requests);
  return shapes(cluster).getOrInsertComputed(shape.id, () => shape);
});

/** The group's priority as a victim of preemption. A static pod keeps running when its mirror pod is deleted. */
export function victimPriority({ priority, workload }: Group): number {
  return workload.controller === 'static' ? Number.POSITIVE_INFINITY : priority;
}

/** The node's allocatable resources minus the requests of its pods whose priority is at least `level`. */
export function freeResources(node: Node, level: number): Amounts {
  const known = node.free.get(level);
  if (known !== undefined) return known;
  const free = new Map(Object.entries(node.recorded.allocatable));
  for (const { group } of node.pods) {
    if (victimPriority(group) < level) continue;
    for (const [resource, amount] of plainShape(group).requests) add(free, resource, -amount);
  }
  node.free.set(level, free);
  return free;
}

export function fits(free: Amounts, { requests }: Shape): boolean {
  for (const [resource, amount] of requests) if ((free.get(resource) ?? 0) < amount) return false;
  return true;
}

interface Summary {
  readonly total: Amounts;
  readonly least: Amounts;
  readonly most: Amounts;
}

/** A set of nodes, least allocated first. It caches derived values, which the failure of other nodes cannot change. */
export class Pool {
  readonly nodes: readonly Node[];
  private members: Set<Node> | undefined;
  private lowest: number | undefined;
  private readonly splits = new Map<string, Map<string | undefined, Pool>>();
  private readonly subsets = new Map<string, Pool>();
  private readonly summaries = new Map<number, Summary>();
  private readonly overlapping = new Map<Pool, boolean>();
  private readonly searches = new Map<string, { found: Node[]; next: number }>();

  constructor(nodes: readonly Node[]) {
    this.nodes = nodes;
  }

  has(node: Node): boolean {
    this.members ??= new Set(this.nodes);
    return this.members.has(node);
  }

  overlaps(other: Pool): boolean {
    if (other.nodes.length < this.nodes.length) return other.overlaps(this);
    return this.overlapping.getOrInsertComputed(other, () => this.nodes.some((node) => other.has(node)));
  }

  /** By the domains of a topology key. Nodes without that label are under `undefined`. */
  split(key: string): ReadonlyMap<string | undefined, Pool> {
    return this.splits.getOrInsertComputed(key, () => {
      const lists = new Map<string | undefined, Node[]>();
      for (const node of this.nodes) append(lists, domainOf(node, key), node);
      return new Map([...lists].map(([domain, nodes]) => [domain, new Pool(nodes)]));
    });
  }

  only(key: string, domains: readonly (string | undefined)[]): Pool {
    if (domains.length === this.split(key).size) return this;
    return this.subsets.getOrInsertComputed(JSON.stringify([key, domains]), () => {
      const nodes = this.nodes.filter((node) => domains.includes(domainOf(node, key)));
      return new Pool(nodes);
    });
  }

  /** The lowest priority of a pod on these nodes. */
  lowestPriority(): number {
    this.lowest ??= this.nodes.reduce(
      (lowest, { pods }) => pods.reduce((low, { group }) => Math.min(low, victimPriority(group)), lowest),
      Number.POSITIVE_INFINITY,
    );
    return this.lowest;
  }

  free(level: number): Summary {
    return this.summaries.getOrInsertComputed(level, () => {
      const all = this.nodes.map((node) => freeResources(node, level));
      const [total, least, most] = [new Map<string, number>(), new Map<string, number>(), new Map<string, number>()];
      for (const resource of new Set(all.flatMap((free) => [...free.keys()]))) {
        for (const free of all) {
          const amount = Math.max(0, free.get(resource) ?? 0);
          add(total, resource, amount);
          least.set(resource, Math.min(amount, least.get(resource) ?? amount));
          most.set(resource, Math.max(amount, most.get(resource) ?? 0));
        }
      }
      return { total, least, most };
    });
  }

  /** The nodes whose free resources fit one such pod. The search is lazy and cached. */
  *fitting(shape: Shape): Generator<Node> {
    if (!fits(this.free(shape.level).most, shape)) return;
    const search = this.searches.getOrInsertComputed(shape.id, () => ({ found: [], next: 0 }));
    for (let index = 0; ; index++) {
      while (index === search.found.length) {
        const node = this.nodes[search.next++];
        if (node === undefined) return;
        if (fits(freeResources(node, shape.level), shape)) search.found.push(node);
      }
      yield search.found[index] as Node;
    }
  }
}

const nodeIndex = memo((cluster: Cluster) => {
  const emptiness = (node: Node) => {
    const free = freeResources(node, NO_PREEMPTION);
    // The order only speeds up searches. It treats 2 GiB as equal to one CPU.
    return Math.min((free.get('cpu') ?? 0) / 1000, (free.get('memory') ?? 0) / 2 ** 31);
  };
  const nodes = [...cluster.nodes.values()].sort((a, b) => emptiness(b) - emptiness(a));
  return { labels: new LabelIndex((node: Node) => node.labels, nodes), pools: new Map<string, Pool>() };
});

/** The nodes that meet one term of each list and pass the test. `id` must identify the test. */
export function poolWhere(
  cluster: Cluster,
  affinity: readonly (readonly NodeSelectorTerm[])[],
  id: unknown,
  test: (node: Node) => boolean,
): Pool {
  const { labels, pools } = nodeIndex(cluster);
  return pools.getOrInsertComputed(JSON.stringify([affinity, id]), () => {
    const certain = affinity.flatMap((terms) => (terms.length === 1 ? (terms[0]?.matchExpressions ?? []) : []));
    const nodes = labels
      .select(certain)
      .filter((node) => affinity.every((terms) => meetsTerms(node, terms)) && test(node));
    return new Pool(nodes);
  });
}

/** A pod's nodeSelector and required node affinity. */
export function nodeAffinityOf({ spec }: Group): NodeSelectorTerm[][] {
  const matchExpressions = requirementsOf({ matchLabels: spec.nodeSelector ?? {} });
  return [
    ...(matchExpressions.length > 0 ? [[{ matchExpressions }]] : []),
    ...(spec.nodeAffinity ? [spec.nodeAffinity] : []),
  ];
}

/** The Ready nodes that meet this affinity, and whose taints the pod tolerates. */
export function toleratedPool({ cluster, spec }: Group, affinity: readonly (readonly NodeSelectorTerm[])[]): Pool {
  const test = (node: Node) => node.ready && tolerates(node.taints, spec.tolerations);
  return poolWhere(cluster, affinity, ['ready', spec.tolerations], test);
}

export const poolOf = memo((group: Group) =>
  toleratedPool(group, [...nodeAffinityOf(group), ...volumesOf(group).affinity]),
);
