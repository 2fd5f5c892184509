// Named conditions, decided from an observation alone.

import { type CheckState, type Published, published } from '../../core/check.ts';
import type { Unread } from '../../core/reading.ts';
import { abbreviateNames, firstLine } from '../../core/text.ts';
import { shortenError } from '../../machines/last-error.ts';
import { appliesIn, type OfPart } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { InspectionPart, Observation } from '../observed.ts';

export type ConditionId =
  | 'machines'
  | 'clocks'
  | 'disk-writes'
  | 'disks'
  | 'services'
  | 'network-rules'
  | 'etcd-history'
  | 'etcd-quorum'
  | 'etcd-members'
  | 'etcd-leader'
  | 'api-servers'
  | 'vip'
  | 'addresses'
  | 'backends'
  | 'owners-balancer'
  | 'node-balancers'
  | 'endpoint'
  | 'failover'
  | 'endpoint-records'
  | 'leases'
  | 'nodes'
  | 'pod-starts'
  | 'kubelets'
  | 'pod-network'
  | 'objects'
  | 'admission'
  | 'control-plane-pods'
  | 'manifests'
  | 'addons'
  | 'monitoring'
  | 'dns-spread'
  | 'service-access'
  | 'nodes-current'
  | 'metrics'
  | 'scrapes'
  | 'service-addresses'
  | 'volumes'
  | 'routes'
  | 'listed-addons'
  | 'certificates'
  | 'backups';

/** One reason why a condition fails. */
export interface Problem {
  readonly text: string;
  /** Where to look for the cause. Empty for a problem of the whole cluster. */
  readonly machines: readonly string[];
  /** Tells a condition's problems on one machine apart: a unit, a component, a workload or an alarm. */
  readonly subject?: string;
  /** The API did not respond, so whatever stops all API servers explains the problem. */
  readonly needsApi?: true;
}

export interface ConditionProblem extends Problem {
  readonly condition: ConditionId;
  /** Of the condition. */
  readonly title: string;
}

/** `detail`: what was seen, or what is wrong. */
export type ConditionResult =
  | { readonly state: Exclude<CheckState, 'warning' | 'failed'>; readonly detail: string }
  | { readonly state: 'failed'; readonly detail: string; readonly problems: readonly Problem[] };

export interface Condition extends OfPart {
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
  /** A cluster that it is false for does not list the condition. */
  readonly appliesTo?: (spec: ClusterSpec) => boolean;
  check(spec: ClusterSpec, observed: Observation): ConditionResult;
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

export const ok = (detail: string): ConditionResult => ({ state: 'ok', detail });
export const notApplicable = (detail: string): ConditionResult => ({ state: 'not-applicable', detail });
export const unknown = (detail: string): ConditionResult => ({ state: 'unknown', detail });

export const problemOn = (machine: string, text: string): Problem => ({ text, machines: [machine] });
export const clusterProblem = (text: string): Problem => ({ text, machines: [] });

export function failedWith(problems: readonly Problem[]): ConditionResult {
  return { state: 'failed', detail: problems.map(({ text }) => text).join('; '), problems };
}

export function failed(text: string, machines: readonly string[] = []): ConditionResult {
  return failedWith([{ text, machines }]);
}

/** The detail of a condition that the command did not look at. */
export const NOT_CHECKED = 'not checked';

/** The first line of the reason why the API is unavailable. */
export function apiUnavailable(kube: Unread | undefined): ConditionResult {
  const text = kube === undefined ? 'the API does not answer' : firstLine(kube.unread.message);
  return failedWith([{ text, machines: [], needsApi: true }]);
}

/** Result for a missing part of the inspection: failed if the part was tried, otherwise unknown. */
export function unchecked({ inspection }: Observation, part: InspectionPart): ConditionResult {
  const why = inspection?.errors?.[part];
  return why === undefined ? unknown(NOT_CHECKED) : failed(`cannot check: ${why}`);
}

export function expectNoProblems(problems: readonly Problem[], okDetail: string): ConditionResult {
  return problems.length === 0 ? ok(okDetail) : failedWith(problems);
}

/** Turns `ok` into `unknown` if some machines were not checked. */
export function unknownIfUnchecked(unchecked: readonly string[], result: ConditionResult): ConditionResult {
  return result.state === 'failed' || unchecked.length === 0
    ? result
    : unknown(`not checked on ${abbreviateNames(unchecked)}`);
}

/** Turns a result into `unknown` if a required machine has no facts. The `machines` condition reports that machine. */
export function requireAllMachines(
  wanted: readonly MachineSpec[],
  { machines }: Observation,
  result: ConditionResult,
): ConditionResult {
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
  return resultsOf(conditions, spec, observed).map(({ condition, result }) => checked(condition, result));
}

/** The problems of all conditions that fail. */
export function findProblems(
  conditions: readonly Condition[],
  spec: ClusterSpec,
  observed: Observation,
): readonly ConditionProblem[] {
  return resultsOf(conditions, spec, observed).flatMap(({ condition: { id, title }, result }) =>
    result.state === 'failed' ? result.problems.map((problem) => ({ condition: id, title, ...problem })) : [],
  );
}

function resultsOf(
  conditions: readonly Condition[],
  spec: ClusterSpec,
  observed: Observation,
): readonly { readonly condition: Condition; readonly result: ConditionResult }[] {
  return conditions
    .filter(({ appliesTo }) => appliesTo?.(spec) ?? true)
    .map((condition) => {
      const result = condition.check(spec, observed);
      const why = appliesIn(spec)(condition) ? undefined : condition.whyNotOurs?.(result, observed);
      return { condition, result: why === undefined ? result : notApplicable(why) };
    });
}
