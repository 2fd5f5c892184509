// Proves that a pod finds a node. The scheduler retries a pending pod, so it is enough that some node is open after
// all other pods have been placed. The proof assumes the worst about those: any order, and any node of their pools.
import type { Group, Node } from './cluster.ts';
import type { Disruption } from './disruption.ts';
import { cached, common, sum } from './maps.ts';
import { domainOf, Pool, poolOf, type Shape, shapeOf } from './pools.ts';
import { type Rivals, spareNodes, without } from './room.ts';
import type { Rule } from './rules.ts';

/** That one more pod of a group finds a node. */
export interface Claim {
  readonly group: Group;
  readonly shape: Shape;
  /** The pods of the group that are no rivals: 1 proves that all are placed, all of them that at least one is. */
  readonly own: number;
}

/** Up to this many lost nodes or domains are handled one by one. */
const FEW = 16;
/** Beyond this many nodes or domains, a search for each pod would take too long. */
export const MANY = 200;
/** The most nodes that the rules of a pod may close if its proof is shared with other pods. */
const SHARED_SPARE = 64;

/** Rounds up by at most an eighth, so that pods of similar sizes share one proof. */
function roundedUp({ requests, level }: Shape): Shape {
  const entries = [...requests].map(([resource, amount]) => {
    const step = 2 ** Math.max(0, Math.floor(Math.log2(amount)) - 3);
    return [resource, Math.ceil(amount / step) * step];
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

  /** May still hold a few lost nodes: a copy for each single failure would take too long. */
  of(pool: Pool): Pool {
    if (this.lost.size <= FEW) return pool;
    return cached(this.pools, pool, () => {
      const nodes = pool.nodes.filter((node) => !this.lost.has(node));
      return nodes.length === pool.nodes.length ? pool : new Pool(pool.cluster, nodes);
    });
  }

  anyIn(pool: Pool): boolean {
    return this.of(pool).nodes.some((node) => !this.lost.has(node));
  }

  /** The part of the pool that is worth a search, and the rules that remain to be checked for each node. */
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
      const nodes = rule.inhabited().flatMap((domain) => parts.get(domain)?.nodes ?? []);
      pool = new Pool(pool.cluster, nodes);
      return false;
    });
    return { pool: this.of(pool), rules: rest };
  }

  /** The nodes that could take the pod if it were the only one. */
  *open(whole: Pool, shape: Shape, all: readonly Rule[]): Generator<Node> {
    const { pool, rules } = this.narrow(whole, all);
    for (const node of pool.fitting(shape))
      if (!this.lost.has(node) && rules.every((rule) => rule.allows(domainOf(node, rule.key)))) yield node;
  }
}

export class Prover {
  private readonly survivors: Survivors;
  private readonly rivals: Rivals;
  private readonly shared = new Map<Pool, Map<Pool, Map<string, number>>>();

  constructor(survivors: Survivors, rivals: Rivals) {
    this.survivors = survivors;
    this.rivals = rivals;
  }

  /** Whether a node of the pool stays open. */
  proves(claim: Claim, pool: Pool, rules: readonly Rule[]): boolean {
    const contested = rules.filter((rule) => this.closers(claim, [rule]) > 0);
    const wide = contested.find((rule) => rule.wide);
    if (wide === undefined && this.hasRoom(claim, pool, rules, this.closers(claim, contested))) return true;
    const rule = wide ?? contested.find(({ spread }) => spread !== undefined && spread.domains <= MANY);
    if (rule === undefined) return false;
    const parts = pool.split(rule.key);
    const others = rules.filter((other) => other !== rule);
    const isSafe = (domain: string | undefined) => {
      const part = parts.get(domain);
      return part !== undefined && this.proves(claim, part, others);
    };
    const closers = this.closers(claim, [rule]);
    if (rule.spread !== undefined) return spreadStaysOpen(rule.spread, closers, isSafe);
    let open = 0;
    for (const domain of parts.keys()) {
      // Anti-affinity cannot close a node that lacks the label.
      if (rule.allows(domain) && isSafe(domain)) open += domain === undefined ? Infinity : 1;
      if (open > closers) return true;
    }
    return false;
  }

  /** The rivals that can close a domain by one of these rules. Affinity is never lost by more pods. */
  private closers({ group, own }: Claim, rules: readonly Rule[]): number {
    const { pods } = this.rivals;
    const groups = new Set(rules.flatMap((rule) => (rule.kind === 'affinity' ? [] : common(rule.groups, pods))));
    return sum([...groups].map((other) => (pods.get(other) ?? 0) - (other === group ? own : 0)));
  }

  private hasRoom({ group, shape, own }: Claim, whole: Pool, all: readonly Rule[], closers: number): boolean {
    const home = poolOf(group);
    const demand = this.rivals.demand(home, shape);
    const { pool, rules } = this.survivors.narrow(whole, all);
    const isShared = this.survivors.lost.size > FEW && pool.nodes.length > MANY;
    const isSimple = rules.every(
      ({ wide, kind, key }) => !wide && kind !== 'affinity' && !pool.split(key).has(undefined),
    );
    const closed = closers + sum(rules.map(({ occupied }) => occupied));
    if (isShared && isSimple && closed <= SHARED_SPARE) {
      const larger = roundedUp(shape);
      const known = cached(
        cached(this.shared, home, () => new Map<Pool, Map<string, number>>()),
        pool,
        () => new Map<string, number>(),
      );
      const spare = cached(known, larger.id, () =>
        spareNodes(pool, pool.fitting(larger), larger, demand, SHARED_SPARE),
      );
      return spare >= closed;
    }
    const nodes = this.survivors.open(whole, shape, all);
    return spareNodes(pool, nodes, shape, without(demand, shape, own), closers) >= closers;
  }
}

/**
 * The emptiest domain is always open, so the pod can stay pending only if that is a domain without a safe node, and the
 * rivals raise every safe domain to the margin above it.
 */
function spreadStaysOpen(
  { margin, pinned, counts }: NonNullable<Rule['spread']>,
  rivals: number,
  isSafe: (domain: string) => boolean,
): boolean {
  let unsafe = pinned ? 0 : undefined;
  const safe: number[] = [];
  for (const [domain, count] of counts().sort((a, b) => a[1] - b[1])) {
    const closesAt = (unsafe ?? count) + margin;
    if (count >= closesAt) break;
    if (isSafe(domain)) safe.push(count);
    else unsafe ??= count;
    if (sum(safe.map((one) => closesAt - one)) > rivals) return true;
  }
  return unsafe === undefined && safe.length > 0;
}
