// Whether the scheduler finds nodes for the replacements of evicted pods.

import { type Cluster, type Group, memo, staysOnNode } from '../cluster.ts';
import { type Disruption, taintsOf } from '../failures/disruption.ts';
import { add, common, sum } from '../maps.ts';
import { Competitors } from './capacity.ts';
import { NO_PREEMPTION, nodeAffinityOf, plainShape, poolOf, type Shape, shapeOf, toleratedPool } from './pools.ts';
import { type Claim, MANY, Prover, Survivors } from './proof.ts';
import { type Rule, Rules } from './rules.ts';
import { tolerates } from './selectors.ts';

export type FailedFilter = Rule['kind'] | 'no-node' | 'node-affinity' | 'volume' | 'insufficient-resources';
export type Uncertainty = 'order' | 'preemption' | 'same-node';

/** `all` and `some` hold in every scheduling order. `none` means that no node is feasible. */
export type Placement =
  | { readonly placed: 'all' | 'some'; readonly preempts?: boolean }
  | { readonly placed: 'maybe'; readonly uncertainty: Uncertainty }
  | { readonly placed: 'none'; readonly filter: FailedFilter };

export interface Placements {
  readonly byGroup: ReadonlyMap<Group, Placement>;
  /** The group of the highest priority that may preempt running pods. */
  readonly preemptor: Group | undefined;
}

/** Pending pods whose requests fit some node. A failure may make them schedulable, so they compete too. */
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
  const competitors = new Map(moving);
  for (const [group, own] of rules) {
    const filter = failedFilter(group, own, survivors, moving);
    if (filter !== undefined) byGroup.set(group, { placed: 'none', filter });
    // While old pods are still being evicted, a spread constraint may admit a replacement.
    if (filter !== undefined && filter !== 'spread') competitors.delete(group);
  }
  const placer = new Placer(survivors, rules, new Competitors(competitors));
  let preemptor: Group | undefined;
  for (const group of rules.keys()) {
    if (byGroup.has(group)) continue;
    const { placement, mayPreempt } = placer.place(group);
    byGroup.set(group, placement);
    if (mayPreempt && group.priority > (preemptor?.priority ?? NO_PREEMPTION)) preemptor = group;
  }
  for (const [group, { placed }] of byGroup) {
    if (tolerates(taintsOf(disruption), group.spec.tolerations) && (disruption.kind === 'loss' || placed === 'none'))
      byGroup.set(group, { placed: 'maybe', uncertainty: 'same-node' });
    else if (placed !== 'none' && preemptor && isExposed(group, rules.get(group) ?? [], preemptor.priority))
      byGroup.set(group, { placed: 'maybe', uncertainty: 'preemption' });
  }
  return { byGroup, preemptor };
}

/** Preempted pods are recreated: they compete with pods that cannot preempt them, and change the counts of rules. */
function isExposed({ priority, spec }: Group, rules: readonly Rule[], level: number): boolean {
  return priority < level || spec.preemptionPolicy === 'Never' || rules.some((rule) => rule.lowestPriority < level);
}

/** The filter that rejects all nodes even in the best case: with preemption, and with other pods placed favourably. */
function failedFilter(
  group: Group,
  rules: readonly Rule[],
  survivors: Survivors,
  moving: ReadonlyMap<Group, number>,
): FailedFilter | undefined {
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
  const isFeasible = (some: readonly Rule[]) => !survivors.feasible(pool, shape, some).next().done;
  if (isFeasible(lenient)) return undefined;
  if (!isFeasible([])) return 'insufficient-resources';
  return lenient.find((_, index) => !isFeasible(lenient.slice(0, index + 1)))?.kind;
}

/** A pod that matches its own affinity terms may go anywhere while no other pod matches them. */
function startsAlone(group: Group, rule: Rule, rules: readonly Rule[]): boolean {
  return rule.groups.has(group) && rules.every((one) => one.kind !== 'affinity' || one.occupiedDomains().length === 0);
}

class Placer {
  private readonly survivors: Survivors;
  private readonly rules: ReadonlyMap<Group, readonly Rule[]>;
  private readonly competitors: Competitors;
  private readonly prover: Prover;

  constructor(survivors: Survivors, rules: ReadonlyMap<Group, readonly Rule[]>, competitors: Competitors) {
    this.survivors = survivors;
    this.rules = rules;
    this.competitors = competitors;
    this.prover = new Prover(survivors, competitors);
  }

  place(group: Group): { placement: Placement; mayPreempt: boolean } {
    const pods = this.competitors.pods.get(group) ?? 1;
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
      : { placed: 'maybe', uncertainty: 'order' };
    return { placement, mayPreempt };
  }

  private gainsByPreemption(group: Group): boolean {
    if (this.rules.get(group)?.some((rule) => rule.lowestPriority < group.priority)) return true;
    const shape = plainShape(group);
    const { least } = this.survivors.of(poolOf(group)).free(shape.level);
    const { total } = this.competitors.demand(poolOf(group), shape);
    return [...shape.requests.keys()].some((resource) => (least.get(resource) ?? 0) < (total.get(resource) ?? 0));
  }

  private proves(claim: Claim): boolean {
    const rules = this.rules.get(claim.group) ?? [];
    return this.prover.proves(claim, poolOf(claim.group), rules) || this.follows(claim, rules);
  }

  /** For affinity to pods that are rescheduled too: each domain that they can reach must keep a feasible node. */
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
        !this.survivors.feasible(part, preemptingShape(leader), []).next().done;
      return [...pool.split(rule.key)].filter(isReachable).every(([domain]) => isSafe(domain));
    };
    const leaders = common(rule.groups, this.competitors.pods);
    if (startsAlone(group, rule, rules)) {
      const first = leaders.filter((leader) => leader !== group || claim.own < (this.competitors.pods.get(group) ?? 0));
      return first.every(landsSafely) && [...parts.keys()].some(isSafe);
    }
    const isPlaced = (leader: Group) => {
      const own = this.competitors.pods.get(leader) ?? 1;
      const claimed = { group: leader, shape: plainShape(leader), own };
      return this.prover.proves(claimed, poolOf(leader), this.rules.get(leader) ?? []);
    };
    return leaders.some((leader) => leader !== group && isPlaced(leader) && landsSafely(leader));
  }
}
