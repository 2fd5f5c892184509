// Checks, and the health conditions that follow from their findings. Pure.

import { type CheckState, type Published, published } from '../../core/check.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import type { Unread } from '../../core/reading.ts';
import { abbreviateNames, firstLine } from '../../core/text.ts';
import { shortenError } from '../../machines/last-error.ts';
import { appliesIn, type OfPart } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { InspectionPart, Observation } from '../observed.ts';
import { type Finding, failing } from './finding.ts';
import type { ConditionId } from './needs.ts';
import { type ConditionProblem, detailOf, problemOf } from './views.ts';

/** All that is found about one subject, from an observation alone. */
export interface Check {
  /** A cluster that it is false for is not checked, and does not list the condition. */
  readonly appliesTo?: (spec: ClusterSpec) => boolean;
  find(spec: ClusterSpec, observed: Observation): readonly Finding[];
}

/** `detail`: what was seen, or what is wrong. */
export interface ConditionResult<State = Exclude<CheckState, 'warning'>> {
  readonly state: State;
  readonly detail: string;
}

export type Summary = ConditionResult<'ok' | 'unknown' | 'not-applicable'>;

/** A check that has a health condition. The condition fails if a finding names it, and for no other reason. */
export interface Condition extends Check, OfPart {
  /** For scripts: etcd-leader. */
  readonly id: ConditionId;
  /** Reads after "waiting for": `etcd members agree on the leader`. */
  readonly title: string;
  /** True if Observation.kube alone can show a failure, so waiting need not inspect the machines. */
  readonly needsKubeOnly?: boolean;
  /** True if the condition is about a past event. No run can fix it, so no run waits for it. */
  readonly isAboutPast?: boolean;
  /** True while machines repair such a failure by themselves. `health --wait` waits for that. */
  readonly isRetried?: (spec: ClusterSpec, observed: Observation) => boolean;
  /** A change that succeeded reports a failure of this condition, and does not fail because of it. */
  readonly isReportedOnly?: boolean;
  /** Without this part of the inspection, it fails if the part was tried, and is undecided otherwise. */
  readonly inspects?: InspectionPart;
  /** If no finding fails it: what was seen, or why nothing was. */
  summarize(spec: ClusterSpec, observed: Observation): Summary;
  /** Where quorate does not own `part`: why the condition does not apply. Undefined: the result counts all the same. */
  whyNotOurs?(result: ConditionResult, observed: Observation): string | undefined;
}

export interface CheckedCondition extends Published<ConditionResult['state']> {
  readonly id: string;
  readonly title: string;
  readonly detail: string;
}

export function checked(
  { id, title }: Pick<CheckedCondition, 'id' | 'title'>,
  { state, detail }: ConditionResult,
): CheckedCondition {
  return { id, title, ...published(state), detail };
}

export const ok = (detail: string): Summary => ({ state: 'ok', detail });
export const notApplicable = (detail: string): Summary => ({ state: 'not-applicable', detail });
export const unknown = (detail: string): Summary => ({ state: 'unknown', detail });

export const failed = (detail: string): ConditionResult => ({ state: 'failed', detail });

/** The detail of a condition that the command did not look at. */
export const NOT_CHECKED = 'not checked';

/** With the first line of the reason. */
export function apiUnavailable(fails: ConditionId, kube: Unread | undefined): readonly Finding[] {
  const title = kube === undefined ? 'the API does not answer' : firstLine(kube.unread.message);
  return [failing(fails, title, [], { needsApi: true })];
}

/** Turns a result into `unknown` if some machines were not checked. */
export function unknownIfUnchecked(unchecked: readonly string[], result: Summary): Summary {
  return unchecked.length === 0 ? result : unknown(`not checked on ${abbreviateNames(unchecked)}`);
}

/** Turns a result into `unknown` if a required machine has no facts. The `machines` condition reports that machine. */
export function requireAllMachines(
  wanted: readonly MachineSpec[],
  { machines }: Observation,
  result: Summary,
): Summary {
  return unknownIfUnchecked(
    wanted.flatMap(({ name }) => (machines[name]?.facts === undefined ? [name] : [])),
    result,
  );
}

/** `every node is Ready: w1: its kubelet is silent; …`. */
export function describeConditions(conditions: readonly CheckedCondition[]): string {
  return conditions.map(({ title, detail }) => `${title}: ${detail}`).join('; ');
}

const LONGEST_REASON = 100;

/** For a wait: the first problem of the lowest condition that fails, and the number of the others. */
export function lowestCause(
  failed: readonly CheckedCondition[],
  spec: ClusterSpec,
  observed: Observation,
  all: readonly Condition[],
): string {
  const problems = findProblems(
    all.filter(({ id }) => failed.some((one) => one.id === id)),
    spec,
    observed,
  );
  const [first, ...others] =
    problems.length > 0 ? problems : failed.map(({ title, detail }) => ({ title, text: detail }));
  const rest = others.length > 0 ? ` (and ${others.length} more)` : '';
  return `${first?.title}: ${shortenError(firstLine(first?.text ?? ''), LONGEST_REASON)}${rest}`;
}

export function evaluate(
  conditions: readonly Condition[],
  spec: ClusterSpec,
  observed: Observation,
): CheckedCondition[] {
  return applicable(conditions, spec).map((condition) => checked(condition, resultOf(condition, spec, observed)));
}

export function resultOf(condition: Condition, spec: ClusterSpec, observed: Observation): ConditionResult {
  const { inspects } = condition;
  const failures = failuresOf(condition, spec, observed);
  const isUnread = inspects !== undefined && observed.inspection?.[inspects] === undefined;
  const summarize = () => (isUnread ? unknown(NOT_CHECKED) : condition.summarize(spec, observed));
  const result = failures.length > 0 ? failed(failures.map(detailOf).join('; ')) : summarize();
  const why = appliesIn(spec)(condition) ? undefined : condition.whyNotOurs?.(result, observed);
  return why === undefined ? result : notApplicable(why);
}

/** The findings that fail conditions, as JSON has them. */
export function findProblems(
  conditions: readonly Condition[],
  spec: ClusterSpec,
  observed: Observation,
): readonly ConditionProblem[] {
  return applicable(conditions, spec).flatMap((condition) =>
    resultOf(condition, spec, observed).state === 'failed'
      ? failuresOf(condition, spec, observed).map((finding) => problemOf(condition, finding))
      : [],
  );
}

export function runChecks(checks: readonly Check[], spec: ClusterSpec, observed: Observation): readonly Finding[] {
  return applicable(checks, spec).flatMap((check) => findingsOf(observed)(spec)(check));
}

function failuresOf(condition: Condition, spec: ClusterSpec, observed: Observation): readonly Finding[] {
  const { id, inspects } = condition;
  const own = findingsOf(observed)(spec)(condition).filter(({ fails }) => fails === id);
  const { inspection } = observed;
  const why = inspects && inspection?.[inspects] === undefined ? inspection?.errors?.[inspects] : undefined;
  return own.length === 0 && why !== undefined ? [failing(id, `cannot check: ${why}`)] : own;
}

const applicable = <T extends Check>(checks: readonly T[], spec: ClusterSpec): readonly T[] =>
  checks.filter(({ appliesTo }) => appliesTo?.(spec) ?? true);

/** Each check runs once for an observation, however many views are taken of it. */
const findingsOf = memoizeByObject((observed: Observation) =>
  memoizeByObject((spec: ClusterSpec) => memoizeByObject((check: Check) => check.find(spec, observed))),
);
