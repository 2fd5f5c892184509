// From histories to verdicts (ADR 0005). Pure.
import { slowestNodeLoss } from '../../spec/settings/node-timings.ts';
import { checkHistory } from '../checkers/index.ts';
import { checkRoles } from '../checkers/roles.ts';
import type { History, OperationRecord, OperationType, SeriesInfo } from '../history/history.ts';
import type { Expectation, Scenario } from '../scenarios/scenario.ts';
import { keptSeriesOf } from '../watched/kept.ts';
import { judgeWatched } from '../watched/outcome.ts';
import { distributionOf, judgeExpectation, measuredValue, nearestRank } from './expectations.ts';
import { steadyStateTime } from './measure.ts';
import {
  type ChangeMark,
  type CheckResult,
  type DrillRunReport,
  type MeasuredValue,
  type ScenarioReport,
  type SeriesTimeline,
  worstVerdict,
} from './report-model.ts';
import { faultSpans, lastInjected, leaseHolder } from './signs.ts';
import {
  isSuccess,
  longestSpan,
  operationsBySeries,
  outagesOf,
  probingEnd,
  type SeriesRecords,
  type Span,
  unresponsiveSpans,
} from './windows.ts';

const NOT_HIT: CheckResult = { check: 'faults', verdict: 'unknown', detail: 'no fault was injected', counts: {} };

/** Judges one repetition. Throws DRILL_HISTORY_INVALID. */
export function judgeRun(history: History, scenario: Scenario): DrillRunReport {
  const { run, repetition, seed, cluster, profile, nodeTimings, originMs, watched = [] } = history.header;
  // Probes of kept connections always succeed, so their timeline would mislead.
  const series = history.header.series.filter(({ name }) => !watched.some((one) => keptSeriesOf(one.series) === name));
  // A repetition that ended before its fault was injected must not pass merely because no outage occurred.
  const wasHit = scenario.faults.length === 0 || lastInjected(history) !== undefined;
  const checks = [...checkHistory(history), ...checkRoles(history, scenario.faults), ...(wasHit ? [] : [NOT_HIT])];
  const expectations = wasHit ? scenario.expects.map((expectation) => judgeExpectation(history, expectation)) : [];
  const operations = operationsBySeries(history);
  const durationMs = durationOf(history);
  return {
    run,
    scenario: scenario.name,
    repetition,
    seed,
    cluster,
    profile,
    ...(nodeTimings && { nodeTimings }),
    startedAt: new Date(originMs).toISOString(),
    durationMs,
    verdict: worstVerdict([...checks, ...expectations].map(({ verdict }) => verdict)),
    faults: faultSpans(history),
    checks,
    expectations,
    series: series.map((info) => {
      const watch = history.watch.filter((record) => record.series === info.name);
      return seriesTimeline(info, { operations: operations.get(info.name) ?? [], watch }, history, durationMs);
    }),
    changes: changeMarks(history),
    ...(history.header.watched && { watched: judgeWatched(history) }),
    cost: costOf(history),
  };
}

/** The time of the last record. */
function durationOf({ operations, watch, states, faults, marks, finals, costs }: History): number {
  const lasts = [watch, states, faults, marks, finals, costs].map((records) => records.at(-1)?.t ?? 0);
  return operations.reduce((latest, { complete }) => Math.max(latest, complete), Math.max(...lasts));
}

/** More than a screen can show. */
const SLOTS = 400;
const WORST_LAST: readonly OperationType[] = ['ok', 'info', 'fail'];

/** Outages that ended before the steady state do not count. */
function seriesTimeline(
  series: SeriesInfo,
  records: SeriesRecords,
  history: History,
  durationMs: number,
): SeriesTimeline {
  const { operations } = records;
  const endMs = probingEnd(history);
  const steadyMs = steadyStateTime(history);
  const counts = ({ toMs }: Span) => toMs > steadyMs;
  const succeeded = operations.filter(isSuccess);
  const latencies = succeeded.map(({ invoke, complete }) => complete - invoke).sort((a, b) => a - b);
  return {
    ...series,
    operations: operations.length,
    failed: operations.length - succeeded.length,
    p50Ms: nearestRank(latencies, 50),
    p99Ms: nearestRank(latencies, 99),
    outageMs: longestSpan(unresponsiveSpans(records, endMs).filter(counts)),
    outages: outagesOf(records, endMs).filter(counts),
    slots: slotsOf(operations, durationMs),
  };
}

/** An operation is in every slot in which it was pending, so a request that hangs shows for as long as it did. */
function slotsOf(operations: readonly OperationRecord[], durationMs: number): readonly (OperationType | null)[] {
  const slots = new Array<OperationType | null>(SLOTS).fill(null);
  const slotOf = (t: number) => Math.min(SLOTS - 1, Math.floor((t / Math.max(durationMs, 1)) * SLOTS));
  for (const { invoke, complete, type } of operations) {
    for (let slot = slotOf(invoke); slot <= slotOf(complete); slot++) {
      const known = slots[slot] ?? null;
      if (known === null || WORST_LAST.indexOf(known) < WORST_LAST.indexOf(type)) slots[slot] = type;
    }
  }
  return slots;
}

/** The first value of each subject, and each change. For a lease, only the holder counts. */
function changeMarks({ states }: History): readonly ChangeMark[] {
  const last = new Map<string, string>();
  return states.flatMap((record) => {
    const { t, what, subject } = record;
    const value = what === 'lease' ? leaseHolder(record) : record.value;
    const id = `${what} ${subject}`;
    const isSame = last.get(id) === value;
    last.set(id, value);
    return isSame ? [] : [{ t, what, subject, value }];
  });
}

function costOf({ costs }: History): DrillRunReport['cost'] {
  const most = (numbers: readonly number[]) => numbers.reduce((max, number) => Math.max(max, number), 0);
  const mean = (numbers: readonly number[]) =>
    numbers.reduce((sum, number) => sum + number, 0) / Math.max(numbers.length, 1);
  const idle = costs.flatMap(({ hostIdle }) => hostIdle ?? []);
  return {
    cpu: mean(costs.map(({ cpu }) => cpu)),
    lagMs: most(costs.map(({ lagMs }) => lagMs)),
    rssBytes: most(costs.map(({ rssBytes }) => rssBytes)),
    ...(idle.length === 0 ? {} : { hostIdle: mean(idle) }),
  };
}

/** Judges all repetitions of a scenario on one profile; there is at least one. */
export function summarize(scenario: Scenario, runs: readonly DrillRunReport[]): ScenarioReport {
  const { name, title, family, description, proves, expects } = scenario;
  const profile = runs[0]?.profile ?? 'default';
  const nodes = slowestNodeLoss(runs.flatMap(({ nodeTimings }) => nodeTimings ?? []));
  const spreads = expects.map((expectation) =>
    distributionOf(expectation, profile, figuresOf(runs, expectation), nodes),
  );
  const ended = runs.filter(({ error }) => error !== undefined).map((run) => worstVerdict([run.verdict, 'unknown']));
  const checks = mergeChecks(runs);
  const verdict = worstVerdict([...checks, ...spreads].map((result) => result.verdict).concat(ended));
  return { scenario: name, title, family, description, proves, profile, verdict, spreads, checks, runs };
}

function figuresOf(runs: readonly DrillRunReport[], expectation: Expectation): readonly (MeasuredValue | undefined)[] {
  const metric = JSON.stringify(expectation.metric);
  return runs.map(({ expectations }) => {
    const result = expectations.find(({ measurement }) => JSON.stringify(measurement.metric) === metric);
    return result === undefined ? undefined : measuredValue(result);
  });
}

/** Each check once, with the worst verdict, the first reason for it, and the sums. */
function mergeChecks(runs: readonly DrillRunReport[]): readonly CheckResult[] {
  const all = runs.flatMap(({ checks }) => checks);
  return [...new Set(all.map(({ check }) => check))].map((check) => {
    const results = all.filter((result) => result.check === check);
    const verdict = worstVerdict(results.map((result) => result.verdict));
    const same = results.filter((result) => result.verdict === verdict);
    const typical = same[0] as CheckResult;
    const counts: Record<string, number> = {};
    for (const result of results)
      for (const [name, count] of Object.entries(result.counts)) counts[name] = (counts[name] ?? 0) + count;
    const times = `${same.length} of ${results.length} repetitions; the first`;
    return { ...typical, detail: results.length === 1 ? typical.detail : `${times}: ${typical.detail}`, counts };
  });
}
