// Proves that a pod is scheduled. The scheduler retries pending pods, so it is enough that a node is still feasible
// after all other pods are placed. The proof assumes the worst for those: any order, and any node of their pools.

import type { Group, Node } from '../cluster.ts';
import type { Disruption } from '../failures/disruption.ts';
import { common, sum } from '../maps.ts';
import { type Competitors, spareNodes, without } from './capacity.ts';
import { domainOf, Pool, poolOf, type Shape, shapeOf } from './pools.ts';
import type { Rule } from './rules.ts';

/** The claim that one more pod of a group is scheduled. */
export interface Claim {
  readonly group: Group;
  readonly shape: Shape;
  /** The pods of the group that do not compete. 1 proves that all are scheduled; their total, that at least one is. */
  readonly own: number;
}

/** Up to this many lost nodes or domains are handled one by one. */
const FEW = 16;
/** Beyond this many nodes or domains, a search for each pod would take too long. */
export const MANY = 200;
/** Pods share a proof only if their rules exclude at most this many nodes. */
const SHARED_SPARE = 64;

/** Keeps this many binary digits of each request after the first, so that pods of similar sizes share one proof. */
function rounded({ requests, level }: Shape, digits: number, round: (amount: number) => number): Shape {
  const entries = [...requests].map(([resource, amount]) => {
    const step = 2 ** Math.max(0, Math.floor(Math.log2(amount)) - digits);
    return [resource, round(amount / step) * step];
  });
  return shapeOf(Object.fromEntries(entries), level);
}

/** The nodes that survive a disruption. */
export class Survivors {
  readonly lost: ReadonlySet<Node>;
  private readonly pools = new Map<Pool, Pool>();

  constructor({ nodes }: Disruption) {
    this.lost = nodes;
  }

  /** The pool without the lost nodes. A few lost nodes stay in it: a copy for each node failure would be quadratic. */
  of(pool: Pool): Pool {
    if (this.lost.size <= FEW) return pool;
    return this.pools.getOrInsertComputed(pool, () => {
      const nodes = pool.nodes.filter((node) => !this.lost.has(node));
      return nodes.length === pool.nodes.length ? pool : new Pool(nodes);
    });
  }

  anyIn(pool: Pool): boolean {
    return this.of(pool).nodes.some((node) => !this.lost.has(node));
  }

  /** The part of the pool that the rules allow, and the rules that must still be checked for each node. */
  narrow(whole: Pool, rules: readonly Rule[]): { pool: Pool; rules: Rule[] } {
    let pool = whole;
    const rest = rules.filter((rule) => {
      if (rule.wide && pool.split(rule.key).size <= FEW) {
        const domains = [...pool.split(rule.key).keys()].filter((domain) => rule.allows(domain));
        pool = pool.only(rule.key, domains);
        return false;
      }
      if (rule.kind !== 'affinity' || rule.wide || rule.occupied > MANY) return true;
      const parts = pool.split(rule.key);
      const nodes = rule.occupiedDomains().flatMap((domain) => parts.get(domain)?.nodes ?? []);
      pool = new Pool(nodes);
      return false;
    });
    return { pool: this.of(pool), rules: rest };
  }

  /** The nodes that pass all filters before any other pod is rescheduled. */
  *feasible(whole: Pool, shape: Shape, all: readonly Rule[]): Generator<Node> {
    const { pool, rules } = this.narrow(whole, all);
    for (const node of pool.fitting(shape))
      if (!this.lost.has(node) && rules.every((rule) => rule.allows(domainOf(node, rule.key)))) yield node;
  }
}

export class Prover {
  private readonly survivors: Survivors;
  private readonly competitors: Competitors;
  private readonly shared = new Map<Pool, Map<Pool, Map<string, number>>>();

  constructor(survivors: Survivors, competitors: Competitors) {
    this.survivors = survivors;
    this.competitors = competitors;
  }

  /** Whether a node of the pool stays feasible in every scheduling order. */
  proves(claim: Claim, pool: Pool, rules: readonly Rule[]): boolean {
    const contested = rules.filter((rule) => this.conflicts(claim, [rule]) > 0);
    const wide = contested.find((rule) => rule.wide);
    if (wide === undefined && this.hasCapacity(claim, pool, rules, this.conflicts(claim, contested))) return true;
    const rule = wide ?? contested.find(({ spread }) => spread !== undefined && spread.domains <= MANY);
    if (rule === undefined) return false;
    const parts = pool.split(rule.key);
    const others = rules.filter((other) => other !== rule);
    const isSafe = (domain: string | undefined) => {
      const part = parts.get(domain);
      return part !== undefined && this.proves(claim, part, others);
    };
    const conflicts = this.conflicts(claim, [rule]);
    if (rule.spread !== undefined) return spreadStaysFeasible(rule.spread, conflicts, isSafe);
    let open = 0;
    for (const domain of parts.keys()) {
      // Anti-affinity never excludes a node that lacks the topology label.
      if (rule.allows(domain) && isSafe(domain)) open += domain === undefined ? Infinity : 1;
      if (open > conflicts) return true;
    }
    return false;
  }

  /** How many competitors can each exclude a domain through one of these rules. More pods never break affinity. */
  private conflicts({ group, own }: Claim, rules: readonly Rule[]): number {
    const { pods } = this.competitors;
    const groups = new Set(rules.flatMap((rule) => (rule.kind === 'affinity' ? [] : common(rule.groups, pods))));
    return sum([...groups].map((other) => (pods.get(other) ?? 0) - (other === group ? own : 0)));
  }

  private hasCapacity({ group, shape, own }: Claim, whole: Pool, all: readonly Rule[], conflicts: number): boolean {
    const home = poolOf(group);
    const demand = this.competitors.demand(home, shape);
    const { pool, rules } = this.survivors.narrow(whole, all);
    const closed = conflicts + sum(rules.map(({ occupied }) => occupied));
    const isShared =
      this.survivors.lost.size > FEW &&
      pool.nodes.length > FEW &&
      closed <= Math.min(SHARED_SPARE, pool.nodes.length / 4);
    const closesSingleNodes = ({ wide, kind, key }: Rule) =>
      !wide && kind !== 'affinity' && !pool.split(key).has(undefined);
    // After the loss of a zone, a search through all nodes for each pod would take quadratic time.
    if (isShared && rules.every(closesSingleNodes)) {
      const byPool = this.shared.getOrInsertComputed(home, () => new Map<Pool, Map<string, number>>());
      const known = byPool.getOrInsertComputed(pool, () => new Map<string, number>());
      const holds = (one: Shape) =>
        known.getOrInsertComputed(one.id, () => spareNodes(pool.fitting(one), one, demand, SHARED_SPARE)) >= closed;
      if (holds(rounded(shape, 0, Math.ceil))) return true;
      return holds(rounded(shape, 0, Math.floor)) && holds(rounded(shape, 2, Math.ceil));
    }
    const nodes = this.survivors.feasible(whole, shape, all);
    if (spareNodes(nodes, shape, without(demand, shape, own), conflicts) >= conflicts) return true;
    if (pool.nodes.length > FEW || this.survivors.lost.size > FEW) return false;
    // In a small pool, also consider which nodes each competitor can use.
    const safe = [...this.survivors.feasible(whole, shape, all)].filter((node) =>
      this.competitors.leaveEnough(node, group, shape, own),
    );
    return safe.length > conflicts;
  }
}

/**
 * A domain is safe if it keeps a node that passes the other filters. The pod stays pending only if the global minimum
 * is in an unsafe domain, and the competitors raise every safe domain to the margin above that minimum.
 */
function spreadStaysFeasible(
  { margin, pinned, counts }: NonNullable<Rule['spread']>,
  competitors: number,
  isSafe: (domain: string) => boolean,
): boolean {
  let unsafe = pinned ? 0 : undefined;
  const safe: number[] = [];
  for (const [domain, count] of counts().sort((a, b) => a[1] - b[1])) {
    const closesAt = (unsafe ?? count) + margin;
    if (count >= closesAt) break;
    if (isSafe(domain)) safe.push(count);
    else unsafe ??= count;
    if (sum(safe.map((one) => closesAt - one)) > competitors) return true;
  }
  return unsafe === undefined && safe.length > 0;
}
