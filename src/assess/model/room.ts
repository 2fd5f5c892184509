// Whether other pods that move at the same time can take all the room that a pod needs.
import type { Group, Node } from './cluster.ts';
import { add, cached } from './maps.ts';
import { type Amounts, type Pool, plainShape, poolOf, roomOn, type Shape } from './pools.ts';

/** What the pods that may land in a pool ask for together. */
export interface Demand {
  readonly pods: number;
  readonly total: Amounts;
  readonly largest: Amounts;
  /** Makes resources comparable: a unit's share of the pool's room. */
  readonly share: Amounts;
  /** The sum over all pods of their largest share. */
  readonly weight: number;
}

function weightOf({ requests }: Shape, share: Amounts): number {
  let weight = 0;
  for (const [resource, unit] of share) weight = Math.max(weight, (requests.get(resource) ?? 0) * unit);
  return weight;
}

export class Rivals {
  /** The number of new pods, by group. */
  readonly pods: ReadonlyMap<Group, number>;
  private readonly demands = new Map<Pool, Map<string, Demand>>();
  private readonly byPool = new Map<Pool, Map<Group, number>>();

  constructor(pods: ReadonlyMap<Group, number>) {
    this.pods = pods;
    for (const [group, count] of pods) cached(this.byPool, poolOf(group), () => new Map()).set(group, count);
  }

  /** Only in the resources that the shape requests: the scheduler checks no others. */
  demand(pool: Pool, { requests, level }: Shape): Demand {
    const known = cached(this.demands, pool, () => new Map<string, Demand>());
    return cached(known, `${level} ${[...requests.keys()]}`, () => {
      const room = pool.room(level).total;
      const share = new Map([...requests.keys()].map((resource) => [resource, 1 / (room.get(resource) || 1)]));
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

/** The demand without some pods of this shape. */
export function without(demand: Demand, shape: Shape, pods: number): Demand {
  const total = new Map(demand.total);
  for (const [resource, amount] of shape.requests) add(total, resource, -pods * amount);
  return { ...demand, total, pods: demand.pods - pods, weight: demand.weight - pods * weightOf(shape, demand.share) };
}

/** Keeps a rounding error from proving anything. */
const EPSILON = 1e-9;

/**
 * To fill a node so that the pod no longer fits, the rivals must spend some of their number and some of their weight.
 * If the nodes together cost more of either than they have, one stays open in any order. Returns how many of the
 * nodes could also be closed in other ways without a change to that, up to `wanted`; -1 if there is no proof.
 */
export function spareNodes(pool: Pool, nodes: Iterable<Node>, shape: Shape, demand: Demand, wanted: number): number {
  const pods: number[] = [];
  const weights: number[] = [];
  const spare = () => Math.max(surplus(pods, demand.pods), surplus(weights, demand.weight + EPSILON));
  for (const node of nodes) {
    const room = roomOn(pool.cluster, node, shape.level);
    let [count, weight] = [Infinity, Infinity];
    for (const [resource, amount] of shape.requests) {
      const slack = (room.get(resource) ?? 0) - amount;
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
