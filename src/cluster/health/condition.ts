// Named conditions, decided from an observation alone.

import type { ErrorData } from '../../core/events.ts';
import { appliesIn, type OfPart } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { InspectionPart } from '../observe/inspect-cluster.ts';
import type { Observed } from '../observe/observed.ts';

/** skipped: it does not apply, or cannot be decided. */
export interface ConditionResult {
  readonly state: 'ok' | 'failed' | 'skipped';
  /** What was seen, or what is wrong. */
  readonly detail: string;
}

export interface Condition extends OfPart {
  /** For scripts: etcd-leader. */
  readonly id: string;
  /** Reads after "waiting for": `etcd members agree on the leader`. */
  readonly title: string;
  /** True if Observed.kube alone can show a failure, so waiting need not inspect the machines. */
  readonly needsKubeOnly?: boolean;
  /** True if the condition is about a past event. No run can fix it, so no run waits for it. */
  readonly isAboutPast?: boolean;
  /** A cluster that it is false for does not list the condition. */
  readonly appliesTo?: (spec: ClusterSpec) => boolean;
  check(spec: ClusterSpec, observed: Observed): ConditionResult;
  /** Where quorate does not own `part`: why this result is skipped. Undefined: the result counts all the same. */
  whyNotOurs?(result: ConditionResult, observed: Observed): string | undefined;
}

export interface CheckedCondition extends ConditionResult {
  readonly id: string;
  readonly title: string;
}

export const ok = (detail: string): ConditionResult => ({ state: 'ok', detail });
export const failed = (detail: string): ConditionResult => ({ state: 'failed', detail });
export const skipped = (detail: string): ConditionResult => ({ state: 'skipped', detail });

/** The first line of the reason why the API is unavailable. */
export function apiUnavailable(error: ErrorData | undefined): ConditionResult {
  return failed(error === undefined ? 'the API does not answer' : (error.message.split('\n')[0] ?? error.message));
}

/** Result for a missing part of the inspection: failed if the part was tried, otherwise skipped. */
export function unchecked({ inspection }: Observed, part: InspectionPart): ConditionResult {
  const why = inspection?.errors?.[part];
  return why === undefined ? skipped('not checked') : failed(`cannot check: ${why}`);
}

export function expectNoProblems(problems: readonly string[], okDetail: string): ConditionResult {
  return problems.length === 0 ? ok(okDetail) : failed(problems.join('; '));
}

const NAMED_MACHINES = 5;

/** `w1, w2, w3, w4, w5 and 495 more` */
export function abbreviateNames(names: readonly string[]): string {
  const more = names.length - NAMED_MACHINES;
  return `${names.slice(0, NAMED_MACHINES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Turns `ok` into `skipped` if some machines were not checked. */
export function skipIfUnchecked(unchecked: readonly string[], result: ConditionResult): ConditionResult {
  return result.state === 'failed' || unchecked.length === 0
    ? result
    : skipped(`not checked on ${abbreviateNames(unchecked)}`);
}

/** Turns a result into `skipped` if a required machine has no facts. The `machines` condition reports that machine. */
export function requireAllMachines(
  wanted: readonly MachineSpec[],
  { machines }: Observed,
  result: ConditionResult,
): ConditionResult {
  return skipIfUnchecked(
    wanted.flatMap(({ name }) => (machines[name]?.facts === undefined ? [name] : [])),
    result,
  );
}

/** `every node is Ready: w1: its kubelet is silent; …`. */
export function describeConditions(conditions: readonly CheckedCondition[]): string {
  return conditions.map(({ title, detail }) => `${title}: ${detail}`).join('; ');
}

export function evaluate(conditions: readonly Condition[], spec: ClusterSpec, observed: Observed): CheckedCondition[] {
  return conditions
    .filter(({ appliesTo }) => appliesTo?.(spec) ?? true)
    .map((condition) => {
      const result = condition.check(spec, observed);
      const why = appliesIn(spec)(condition) ? undefined : condition.whyNotOurs?.(result, observed);
      return { id: condition.id, title: condition.title, ...(why === undefined ? result : skipped(why)) };
    });
}
