// Whether the replacements of evicted pods find a node.
import { type Cluster, type Group, memo, staysOnNode } from './cluster.ts';
import { type Disruption, taintsOf } from './disruption.ts';
import { add, common, sum } from './maps.ts';
import { NO_PREEMPTION, nodeAffinityOf, plainShape, poolOf, type Shape, shapeOf, toleratedPool } from './pools.ts';
import { type Claim, MANY, Prover, Survivors } from './proof.ts';
import { Rivals } from './room.ts';
import { type Rule, Rules } from './rules.ts';
import { tolerates } from './selectors.ts';

export type Obstacle = Rule['kind'] | 'no-node' | 'node-affinity' | 'volume' | 'no-room';
export type Doubt = 'order' | 'preemption' | 'same-node';

/** `all` and `some` hold for every order of the scheduler. `none` means that no node is open. */
export type Placement =
  | { readonly placed: 'all' | 'some'; readonly preempts?: boolean }
  | { readonly placed: 'maybe'; readonly doubt: Doubt }
  | { readonly placed: 'none'; readonly obstacle: Obstacle };

export interface Placements {
  readonly byGroup: ReadonlyMap<Group, Placement>;
  /** The group of the highest priority that may preempt running pods. */
  readonly preemptor: Group | undefined;
}

/** Pending pods that have room somewhere. A failure may lift what holds them back. */
const waitingPods = memo(({ groups }: Cluster) => {
  const waiting = new Map<Group, number>();
  for (const group of groups) {
    const pending = group.pods.filter(({ recorded }) => recorded.node === undefined && !recorded.terminating).length;
    if (pending === 0 || staysOnNode(group.workload)) continue;
    if (!poolOf(group).fitting(preemptingShape(group)).next().done) waiting.set(group, pending);
  }
  return waiting;
});

function canPreempt(group: Group): boolean {
  return group.spec.preemptionPolicy !== 'Never' && poolOf(group).lowestPriority() < group.priority;
}

const preemptingShape = memo(
  (group: Group): Shape => (canPreempt(group) ? shapeOf(group.spec.requests, group.priority) : plainShape(group)),
);

/** `replaced`: the number of new pods, by group. */
export function place(disruption: Disruption, replaced: ReadonlyMap<Group, number>): Placements {
  const survivors = new Survivors(disruption);
  const evaluate = new Rules(disruption);
  const moving = new Map(replaced);
  for (const [group, pending] of waitingPods(disruption.cluster)) add(moving, group, pending);
  const rules = new Map([...moving.keys()].map((group) => [group, evaluate.of(group)]));
  const byGroup = new Map<Group, Placement>();
  const rivals = new Map(moving);
  for (const [group, own] of rules) {
    const obstacle = obstacleFor(group, own, survivors, moving);
    if (obstacle !== undefined) byGroup.set(group, { placed: 'none', obstacle });
    // Before all pods are evicted, the counts of a spread constraint may let one through.
    if (obstacle !== undefined && obstacle !== 'spread') rivals.delete(group);
  }
  const placer = new Placer(survivors, rules, new Rivals(rivals));
  let preemptor: Group | undefined;
  for (const group of rules.keys()) {
    if (byGroup.has(group)) continue;
    const { placement, mayPreempt } = placer.place(group);
    byGroup.set(group, placement);
    if (mayPreempt && group.priority > (preemptor?.priority ?? NO_PREEMPTION)) preemptor = group;
  }
  for (const [group, { placed }] of byGroup) {
    if (tolerates(taintsOf(disruption), group.spec.tolerations) && (disruption.kind === 'loss' || placed === 'none'))
      byGroup.set(group, { placed: 'maybe', doubt: 'same-node' });
    else if (placed !== 'none' && preemptor && isExposed(group, rules.get(group) ?? [], preemptor.priority))
      byGroup.set(group, { placed: 'maybe', doubt: 'preemption' });
  }
  return { byGroup, preemptor };
}

/** Victims of preemption are replaced too. They compete with pods that cannot preempt them, and change what rules count. */
function isExposed({ priority, spec }: Group, rules: readonly Rule[], level: number): boolean {
  return priority < level || spec.preemptionPolicy === 'Never' || rules.some((rule) => rule.lowestPriority < level);
}

/** Why no node is open even if everything goes well: with preemption, and with other pods placed where they help. */
function obstacleFor(
  group: Group,
  rules: readonly Rule[],
  survivors: Survivors,
  moving: ReadonlyMap<Group, number>,
): Obstacle | undefined {
  const pool = poolOf(group);
  if (!survivors.anyIn(pool)) {
    if (survivors.anyIn(toleratedPool(group, nodeAffinityOf(group)))) return 'volume';
    return nodeAffinityOf(group).length > 0 && survivors.anyIn(toleratedPool(group, [])) ? 'node-affinity' : 'no-node';
  }
  const shape = preemptingShape(group);
  const lenient = rules.flatMap((rule): Rule[] => {
    const helpers = sum(common(rule.groups, moving).map((other) => (other === group ? 0 : (moving.get(other) ?? 0))));
    if (rule.kind === 'affinity') return helpers > 0 || startsAlone(group, rule, rules) ? [] : [rule];
    if (rule.lowestPriority < shape.level) return [];
    return [rule.kind === 'spread' ? { ...rule, allows: (domain) => rule.allows(domain, helpers) } : rule];
  });
  const isOpen = (some: readonly Rule[]) => !survivors.open(pool, shape, some).next().done;
  if (isOpen(lenient)) return undefined;
  if (!isOpen([])) return 'no-room';
  return lenient.find((_, index) => !isOpen(lenient.slice(0, index + 1)))?.kind;
}

/** A pod that has an affinity to its own kind may go anywhere if there is no such pod. */
function startsAlone(group: Group, rule: Rule, rules: readonly Rule[]): boolean {
  return rule.groups.has(group) && rules.every((one) => one.kind !== 'affinity' || one.inhabited().length === 0);
}

class Placer {
  private readonly survivors: Survivors;
  private readonly rules: ReadonlyMap<Group, readonly Rule[]>;
  private readonly rivals: Rivals;
  private readonly prover: Prover;

  constructor(survivors: Survivors, rules: ReadonlyMap<Group, readonly Rule[]>, rivals: Rivals) {
    this.survivors = survivors;
    this.rules = rules;
    this.rivals = rivals;
    this.prover = new Prover(survivors, rivals);
  }

  place(group: Group): { placement: Placement; mayPreempt: boolean } {
    const pods = this.rivals.pods.get(group) ?? 1;
    const proven = (shape: Shape) => {
      if (this.proves({ group, shape, own: 1 })) return 'all';
      return pods > 1 && this.proves({ group, shape, own: pods }) ? 'some' : undefined;
    };
    const plain = proven(plainShape(group));
    const mayPreempt = plain !== 'all' && canPreempt(group) && this.gainsByPreemption(group);
    const forced = mayPreempt ? proven(preemptingShape(group)) : undefined;
    const placed = forced ?? plain;
    const placement: Placement = placed
      ? { placed, preempts: plain === undefined }
      : { placed: 'maybe', doubt: 'order' };
    return { placement, mayPreempt };
  }

  private gainsByPreemption(group: Group): boolean {
    if (this.rules.get(group)?.some((rule) => rule.lowestPriority < group.priority)) return true;
    const shape = plainShape(group);
    const { least } = this.survivors.of(poolOf(group)).room(shape.level);
    const { total } = this.rivals.demand(poolOf(group), shape);
    return [...shape.requests.keys()].some((resource) => (least.get(resource) ?? 0) < (total.get(resource) ?? 0));
  }

  private proves(claim: Claim): boolean {
    const rules = this.rules.get(claim.group) ?? [];
    return this.prover.proves(claim, poolOf(claim.group), rules) || this.follows(claim, rules);
  }

  /** A pod whose affinity is to pods that move too: wherever those land, a node next to them must stay open. */
  private follows(claim: Claim, rules: readonly Rule[]): boolean {
    const { group } = claim;
    const [rule, second] = rules.filter(({ kind }) => kind === 'affinity');
    if (rule === undefined || second !== undefined) return false;
    const others = rules.filter((one) => one !== rule);
    const parts = poolOf(group).split(rule.key);
    const isSafe = (domain: string | undefined) => {
      const part = domain === undefined ? undefined : parts.get(domain);
      return part !== undefined && this.prover.proves(claim, part, others);
    };
    const landsSafely = (leader: Group) => {
      const pool = poolOf(leader);
      if (pool.split(rule.key).size > MANY) return false;
      const isReachable = ([, part]: [unknown, typeof pool]) =>
        !this.survivors.open(part, preemptingShape(leader), []).next().done;
      return [...pool.split(rule.key)].filter(isReachable).every(([domain]) => isSafe(domain));
    };
    const leaders = common(rule.groups, this.rivals.pods);
    if (startsAlone(group, rule, rules)) {
      const first = leaders.filter((leader) => leader !== group || claim.own < (this.rivals.pods.get(group) ?? 0));
      return first.every(landsSafely) && [...parts.keys()].some(isSafe);
    }
    const isPlaced = (leader: Group) => {
      const own = this.rivals.pods.get(leader) ?? 1;
      const claimed = { group: leader, shape: plainShape(leader), own };
      return this.prover.proves(claimed, poolOf(leader), this.rules.get(leader) ?? []);
    };
    return leaders.some((leader) => leader !== group && isPlaced(leader) && landsSafely(leader));
  }
}
