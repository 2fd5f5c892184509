// Expectations against measured values, in one repetition and over all.
import { type NodeLossTimings, nodeTimingsOf, UPSTREAM_NODE_TIMINGS } from '../../spec/settings/node-timings.ts';
import type { History } from '../history/history.ts';
import type { Expectation, Profile } from '../scenarios/scenario.ts';
import { longestGap, longestPossibleOutage, measure, selectSeries, timeWaitedWithoutEvent } from './measure.ts';
import {
  type Distribution,
  type ExpectationResult,
  type Limits,
  type MeasuredValue,
  type MetricQuery,
  unitOf,
  type Verdict,
} from './report-model.ts';

export function limitsFor(
  { atMost, atLeast, includes = [] }: Expectation,
  profile: Profile,
  nodes?: NodeLossTimings,
): Limits {
  const limit = (value: Expectation['atMost']) => (typeof value === 'object' ? value[profile] : value);
  const [most, least] = [limit(atMost), limit(atLeast)];
  const usual = nodeTimingsOf({ failover: profile }) ?? UPSTREAM_NODE_TIMINGS;
  const moreSeconds = includes.reduce((sum, name) => sum + (nodes ?? usual)[name] - usual[name], 0);
  return { atMost: most && most + moreSeconds * 1000, atLeast: least };
}

function within({ atMost, atLeast }: Limits, high: number | undefined, low: number | undefined): Verdict {
  if (high === undefined || low === undefined) return 'unknown';
  const isWithin = (atMost === undefined || high <= atMost) && (atLeast === undefined || low >= atLeast);
  return isWithin ? 'pass' : 'fail';
}

/** Judges one repetition: fail if a limit was missed, unknown if evidence is lacking or probes were too late. */
export function judgeExpectation(history: History, expectation: Expectation): ExpectationResult {
  const { metric } = expectation;
  const limits = limitsFor(expectation, history.header.profile, history.header.nodeTimings);
  const measured = measure(history, metric);
  const value = measured !== undefined && isBlindFor(history, metric, limits, measured) ? undefined : measured;
  const waited = measured === undefined ? timeWaitedWithoutEvent(history, metric) : undefined;
  const isOverdue = waited !== undefined && limits.atMost !== undefined && waited > limits.atMost;
  const verdict = isOverdue ? 'fail' : within(limits, value, value);
  return { expectation, ...limits, measurement: { metric, unit: unitOf(metric), value }, verdict };
}

/** Limits assume at most this probe interval; light probes may have a longer one. */
const USUAL_INTERVAL_MS = 1_000;

/**
 * Whether an outage beyond the limit could have gone unnoticed. Probes cannot detect outages shorter than their
 * interval.
 */
function isBlindFor(history: History, metric: MetricQuery, { atMost }: Limits, measured: number): boolean {
  if (metric.name !== 'outage' || atMost === undefined || measured > atMost) return false;
  if (longestPossibleOutage(history, metric) > atMost) return true;
  const [first] = selectSeries(history, metric);
  const intervalMs = history.header.series.find(({ name }) => name === first)?.intervalMs ?? 0;
  if (intervalMs > Math.max(atMost, USUAL_INTERVAL_MS)) return true;
  return longestGap(history, metric) - intervalMs > Math.max(atMost, intervalMs);
}

/** undefined: the evidence is insufficient. */
export function measuredValue({ measurement: { value }, verdict }: ExpectationResult): MeasuredValue | undefined {
  return value ?? (verdict === 'fail' ? 'never' : undefined);
}

/**
 * One expectation over all repetitions. Times are judged by their 95th percentile: one slow takeover of twenty is bad
 * luck. Counts are judged by the worst. Without a value in every repetition it does not pass.
 */
export function distributionOf(
  expectation: Expectation,
  profile: Profile,
  figures: readonly (MeasuredValue | undefined)[],
  nodes?: NodeLossTimings,
): Distribution {
  const ascending = figures
    .filter((figure) => figure !== undefined)
    .map((figure) => (figure === 'never' ? Number.POSITIVE_INFINITY : figure))
    .sort((a, b) => a - b);
  const n = ascending.filter(Number.isFinite).length;
  const missing = figures.length - n;
  const limits = limitsFor(expectation, profile, nodes);
  const unit = unitOf(expectation.metric);
  const base = { expectation, ...limits, unit, n, missing };
  const high = unit === 'count' || ascending.length === 0 ? ascending.at(-1) : nearestRank(ascending, 95);
  const ofValues = within(limits, high, ascending[0]);
  const verdict = ofValues === 'pass' && missing > 0 ? 'unknown' : ofValues;
  if (ascending.length === 0) return { ...base, verdict };
  const ranked = (percent: number): MeasuredValue => {
    const value = nearestRank(ascending, percent);
    return Number.isFinite(value) ? value : 'never';
  };
  return { ...base, p50: ranked(50), p95: ranked(95), max: ranked(100), verdict };
}

/** The smallest value that at least `percent` % do not exceed; 0 for an empty list. */
export function nearestRank(ascending: readonly number[], percent: number): number {
  const rank = Math.ceil((percent / 100) * ascending.length);
  return ascending[Math.max(rank, 1) - 1] ?? 0;
}
