// Whether pods that are rescheduled at the same time can use up the resources that another pod needs.
import type { Group, Node } from '../cluster.ts';
import { add } from '../maps.ts';
import { type Amounts, fits, freeResources, type Pool, plainShape, poolOf, type Shape } from './pools.ts';

/** The combined requests of the pods that may be scheduled into a pool. */
export interface Demand {
  readonly pods: number;
  readonly total: Amounts;
  readonly largest: Amounts;
  /** By resource: one unit's share of the pool's free amount. This makes resources comparable. */
  readonly share: Amounts;
  /** The sum of the pods' dominant resource shares. */
  readonly weight: number;
}

function weightOf({ requests }: Shape, share: Amounts): number {
  let weight = 0;
  for (const [resource, unit] of share) weight = Math.max(weight, (requests.get(resource) ?? 0) * unit);
  return weight;
}

export class Competitors {
  /** The number of new pods, by group. */
  readonly pods: ReadonlyMap<Group, number>;
  private readonly demands = new Map<Pool, Map<string, Demand>>();
  private readonly byPool = new Map<Pool, Map<Group, number>>();

  constructor(pods: ReadonlyMap<Group, number>) {
    this.pods = pods;
    for (const [group, count] of pods)
      this.byPool.getOrInsertComputed(poolOf(group), () => new Map()).set(group, count);
  }

  /** Whether the pod still fits after all competitors that can use the node. For `own`, see `Claim`. */
  leaveEnough(node: Node, group: Group, shape: Shape, own: number): boolean {
    const left = new Map(freeResources(node, shape.level));
    for (const [other, count] of this.pods) {
      const wanted = plainShape(other);
      if (
        other.priority < shape.level ||
        !poolOf(other).has(node) ||
        !fits(freeResources(node, other.priority), wanted)
      )
        continue;
      for (const [resource, amount] of wanted.requests)
        add(left, resource, -amount * (other === group ? count - own : count));
    }
    return fits(left, shape);
  }

  /** Covers only the resources that the pod requests: the scheduler checks no others. */
  demand(pool: Pool, { requests, level }: Shape): Demand {
    const known = this.demands.getOrInsertComputed(pool, () => new Map<string, Demand>());
    return known.getOrInsertComputed(`${level} ${[...requests.keys()]}`, () => {
      const free = pool.free(level).total;
      const share = new Map([...requests.keys()].map((resource) => [resource, 1 / (free.get(resource) || 1)]));
      const demand = {
        pods: 0,
        total: new Map<string, number>(),
        largest: new Map<string, number>(),
        share,
        weight: 0,
      };
      for (const [other, groups] of this.byPool) {
        if (!pool.overlaps(other)) continue;
        for (const [group, count] of groups) {
          if (group.priority < level) continue;
          const shape = plainShape(group);
          demand.pods += count;
          demand.weight += count * weightOf(shape, share);
          for (const [resource, amount] of shape.requests) {
            add(demand.total, resource, count * amount);
            demand.largest.set(resource, Math.max(amount, demand.largest.get(resource) ?? 0));
          }
        }
      }
      return demand;
    });
  }
}

/** The demand minus some pods with these requests. */
export function without(demand: Demand, shape: Shape, pods: number): Demand {
  const total = new Map(demand.total);
  for (const [resource, amount] of shape.requests) add(total, resource, -pods * amount);
  return { ...demand, total, pods: demand.pods - pods, weight: demand.weight - pods * weightOf(shape, demand.share) };
}

/** Keeps a rounding error from completing a proof. */
const EPSILON = 1e-9;

/**
 * Filling a node until the pod no longer fits costs the competitors a minimum of pods and of weight. If all nodes
 * together cost more than the competitors have, one node stays feasible in any order. Returns how many nodes can
 * be removed while that still holds, up to `wanted`; -1 if it does not hold.
 */
export function spareNodes(nodes: Iterable<Node>, shape: Shape, demand: Demand, wanted: number): number {
  const pods: number[] = [];
  const weights: number[] = [];
  const spare = () => Math.max(surplus(pods, demand.pods), surplus(weights, demand.weight + EPSILON));
  for (const node of nodes) {
    const free = freeResources(node, shape.level);
    let [count, weight] = [Infinity, Infinity];
    for (const [resource, amount] of shape.requests) {
      const slack = (free.get(resource) ?? 0) - amount;
      if ((demand.total.get(resource) ?? 0) <= slack) continue;
      count = Math.min(count, Math.floor(slack / (demand.largest.get(resource) ?? 1)) + 1);
      weight = Math.min(weight, slack * (demand.share.get(resource) ?? 0));
    }
    pods.push(count);
    weights.push(weight);
    const isPowerOfTwo = (pods.length & (pods.length - 1)) === 0;
    if (isPowerOfTwo && pods.length > wanted && spare() >= wanted) return wanted;
  }
  return Math.min(wanted, spare());
}

/** How many of the highest costs can be left out so that the others still exceed the budget. */
function surplus(costs: readonly number[], budget: number): number {
  let spent = 0;
  for (const [index, cost] of Float64Array.from(costs).sort().entries()) {
    spent += cost;
    if (spent > budget) return costs.length - 1 - index;
  }
  return -1;
}
