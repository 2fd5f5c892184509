// The model behind all reports of drills: terminal, JSON, JUnit, HTML. Times are milliseconds since the start of the
// history.

import type { Outcome } from '../../assess/findings.ts';
import type { NodeLossTimings } from '../../spec/settings/node-timings.ts';
import type { OperationType, SeriesInfo, StateRecord, WatchedInfo } from '../history/history.ts';
import type { Expectation, Family, LeaderElectedComponent, Profile } from '../scenarios/scenario.ts';

/** unknown: the evidence is insufficient. It never counts as a pass (ADR 0005). */
export type Verdict = 'pass' | 'fail' | 'unknown';

export function worstVerdict(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.includes('fail')) return 'fail';
  return verdicts.length === 0 || verdicts.includes('unknown') ? 'unknown' : 'pass';
}

/** What a checker found in a history. */
export interface CheckResult {
  /** `lost-writes` */
  readonly check: string;
  readonly verdict: Verdict;
  /** `14,210 acknowledged writes, none lost` */
  readonly detail: string;
  /** `{ acknowledged: 14210, lost: 0 }`: added up over repetitions. */
  readonly counts: Readonly<Record<string, number>>;
  /** The first anomaly, and the records that show it. */
  readonly anomaly?: Anomaly;
}

export interface Anomaly {
  readonly t: number;
  readonly text: string;
  readonly excerpt: readonly string[];
}

/**
 * `targets`: machines that the faults hit; `others`: the rest. A star in a series name selects one series per machine;
 * the metric is their worst value or their sum.
 */
type Side = 'targets' | 'others';

/** Something to measure in a history. Times count from the start of the last injection, unless said otherwise. */
export type MetricQuery =
  /**
   * The longest time without a response: from the last success before a failure to the first of three consecutive
   * successes, or one slow request. `fault`: outages that began before the first healing. `return`: later outages.
   */
  | { readonly name: 'outage'; readonly series: string; readonly on?: Side; readonly during?: 'fault' | 'return' }
  /** The shortest time that an operation took during the fault; refused ones do not count. */
  | { readonly name: 'quickest'; readonly series: string; readonly on?: Side }
  /** Operations that succeeded during the fault, after `graceMs`. */
  | { readonly name: 'acknowledged'; readonly series: string; readonly graceMs?: number }
  /** Operations that failed after the steady state. */
  | { readonly name: 'failed'; readonly series: string }
  /** back: from the healing to the first of three consecutive successes. ended: to the last success. */
  | { readonly name: 'back' | 'ended'; readonly series: string; readonly from: 'healing' | 'healed' }
  /** Time until the cluster is healthy, from the last healing, or from the injection if there was no healing. */
  | { readonly name: 'healthy' }
  /**
   * Time until: another etcd member leads; another machine holds the virtual IP; a load balancer removes the target's
   * API server; the target's node is NotReady; as many pods as before are ready on other nodes.
   */
  | { readonly name: 'leader' | 'vip' | 'backend' | 'node' | 'pods' }
  | { readonly name: 'holder'; readonly lease: LeaderElectedComponent; readonly on?: Side }
  /** How often a role moved in the whole history. */
  | { readonly name: 'changes'; readonly what: 'etcd-leader' | 'lease' | 'vip' | 'node' };

export type MetricUnit = 'ms' | 'count';

export function unitOf({ name }: MetricQuery): MetricUnit {
  return name === 'acknowledged' || name === 'failed' || name === 'changes' ? 'count' : 'ms';
}

/** The limits of one profile. */
export interface Limits {
  readonly atMost?: number;
  readonly atLeast?: number;
}

export interface ExpectationResult extends Limits {
  readonly expectation: Expectation;
  readonly measurement: {
    readonly metric: MetricQuery;
    readonly unit: MetricUnit;
    /** undefined: it did not happen, or is unknown. */
    readonly value: number | undefined;
  };
  readonly verdict: Verdict;
}

export interface FaultSpan {
  readonly id: string;
  readonly fault: string;
  readonly title: string;
  readonly targets: readonly string[];
  readonly injectingMs: number;
  readonly injectedMs?: number;
  readonly healingMs?: number;
  readonly healedMs?: number;
}

export interface OutageWindow {
  readonly fromMs: number;
  readonly toMs: number;
  readonly failed: number;
  /** `12 × connect ECONNREFUSED`, the most frequent first. */
  readonly errors: readonly string[];
}

/** One series of a repetition, small enough to be drawn. */
export interface SeriesTimeline extends SeriesInfo {
  readonly operations: number;
  readonly failed: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The metric `outage`; 0 if no request was sent. */
  readonly outageMs: number;
  readonly outages: readonly OutageWindow[];
  /** The worst result in each of many equal slots; null: no request was sent. */
  readonly slots: readonly (OperationType | null)[];
}

/** A new value, or the first one of a subject. */
export type ChangeMark = Pick<StateRecord, 't' | 'what' | 'subject' | 'value'>;

/** What the probes of a watched application saw. */
export interface MeasuredOutage {
  /** While the fault lasted. unknown: probes are missing. */
  readonly outcome: Outcome;
  /** From the injection to the healing. */
  readonly faultMs: number;
  /** The longest outage that began during the fault, to its end. */
  readonly outageMs: number;
  /** The longest outage that began after the healing. */
  readonly laterOutageMs: number;
  /** It was down when probing ended. */
  readonly isStillDown: boolean;
  /** Probes during the fault, and those whose first connection failed. */
  readonly probes: number;
  readonly failed: number;
  /** From the injection to the last of these failures. */
  readonly lastFailureMs?: number;
}

/** shorter, longer: it returned as predicted, but not in the predicted time. unknown: one side is missing. */
export type Comparison = 'as-predicted' | 'shorter' | 'longer' | 'differs' | 'fault-too-short' | 'unknown';

/** The worst that happened to connections that were kept open. unknown: none was open. */
export interface KeptConnections {
  readonly outcome: 'unaffected' | 'stalled' | 'failed' | 'hung' | 'unknown';
  /** From the injection to the last probe that saw it. */
  readonly afterMs?: number;
}

/** An application of --watch. It has no part in any verdict. */
export interface WatchedResult extends Omit<WatchedInfo, 'series'> {
  readonly name: string;
  readonly measured: MeasuredOutage;
  readonly kept?: KeptConnections;
  readonly comparison: Comparison;
}

/** One repetition, judged. */
export interface DrillRunReport {
  readonly run: string;
  readonly scenario: string;
  readonly repetition: number;
  readonly seed: number;
  readonly cluster: string;
  readonly profile: Profile;
  readonly nodeTimings?: NodeLossTimings;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly durationMs: number;
  readonly verdict: Verdict;
  readonly faults: readonly FaultSpan[];
  readonly checks: readonly CheckResult[];
  readonly expectations: readonly ExpectationResult[];
  readonly series: readonly SeriesTimeline[];
  readonly changes: readonly ChangeMark[];
  readonly watched?: readonly WatchedResult[];
  /** The cost of probing: mean share of a core, worst timer lag, peak memory. */
  readonly cost: {
    readonly cpu: number;
    readonly lagMs: number;
    readonly rssBytes: number;
    /** Idle time of all CPUs of the host, 0 to 1. */
    readonly hostIdle?: number;
  };
  /** Why the repetition ended early; it cannot pass then. */
  readonly error?: string;
}

/** never: the event did not happen, although the drill waited beyond its limit. */
export type MeasuredValue = number | 'never';

/** One expectation over all repetitions. Percentiles are measured values (nearest rank). */
export interface Distribution extends Limits {
  readonly expectation: Expectation;
  readonly unit: MetricUnit;
  /** Repetitions with a value, and without one. */
  readonly n: number;
  readonly missing: number;
  readonly p50?: MeasuredValue;
  readonly p95?: MeasuredValue;
  readonly max?: MeasuredValue;
  readonly verdict: Verdict;
}

/** All repetitions of a scenario on one profile. */
export interface ScenarioReport {
  readonly scenario: string;
  readonly title: string;
  readonly family: Family;
  readonly description: string;
  readonly proves: readonly string[];
  readonly profile: Profile;
  readonly verdict: Verdict | 'skipped';
  /** Why it was skipped. */
  readonly skipped?: string;
  /** Part of a group such as --all, and cluster.yaml rules it out. Any other skip keeps the run from passing. */
  readonly notApplicable?: true;
  readonly spreads: readonly Distribution[];
  readonly checks: readonly CheckResult[];
  readonly runs: readonly DrillRunReport[];
}

/** A scenario that was asked for and did not run has proven nothing, so it counts as unknown. */
export function verdictOfAll(scenarios: readonly ScenarioReport[]): Verdict {
  const counted = scenarios.filter(({ notApplicable }) => !notApplicable);
  return worstVerdict(counted.map(({ verdict }) => (verdict === 'skipped' ? 'unknown' : verdict)));
}

/** One run, or several runs merged. */
export interface DrillReport {
  readonly runs: readonly string[];
  readonly cluster: string;
  readonly kubernetesVersion: string;
  /** `2 cores, 23 GiB, Linux 6.18.5, machines: 3 control planes, 2 workers (local)` */
  readonly environment: string;
  readonly startedAt: string;
  readonly durationMs: number;
  readonly seed: number;
  readonly repeat: number;
  readonly verdict: Verdict;
  /** `still running: 13 of 50 repetitions`: a line for each run that is not complete. */
  readonly incomplete?: readonly string[];
  readonly acknowledged: number;
  readonly lost: number;
  readonly scenarios: readonly ScenarioReport[];
}
