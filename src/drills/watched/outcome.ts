// What became of the watched applications in a history, and whether that was predicted. Pure.
import type { History, OperationRecord, WatchedInfo } from '../history/history.ts';
import { measure } from '../judging/measure.ts';
import type { Comparison, MeasuredOutage, WatchedResult } from '../judging/report-model.ts';
import { isSuccess, operationsBySeries, probingEnd, type Span } from '../judging/windows.ts';
import { isWaiting, judgeKept, keptSeriesOf } from './kept.ts';

export const WATCH_INTERVAL_MS = 1_000;
/** The error of a probe whose application still serves some connections. */
export const RETRY_SUCCEEDED = 'failed, but a retry succeeded';
/** The error of a probe that says nothing about its application. */
export const NODE_UNREACHABLE = 'the probing node is unreachable';

/** An outage is this many failed probes in a row. Fewer can be bad luck with the endpoints. */
const IN_A_ROW = 3;
/** A longer time without a probe could hide an outage. */
const LONGEST_GAP_MS = 5_000;
/** Both ends of an outage are known only to one interval, and a retry begins up to one interval later. */
const PRECISION_MS = 3 * WATCH_INTERVAL_MS;

const isDown = (probe: OperationRecord): boolean => !isSuccess(probe) && probe.error !== RETRY_SUCCEEDED;

export function judgeWatched(history: History): WatchedResult[] {
  const operations = operationsBySeries(history);
  const fault = faultSpan(history);
  const wasNoticed = history.states.some(
    ({ what, value, t }) => what === 'node' && value !== 'Ready' && t >= fault.fromMs && t <= fault.toMs,
  );
  return (history.header.watched ?? []).map(({ series, service, predicted }) => {
    const probes = (operations.get(series) ?? []).filter(({ error }) => error !== NODE_UNREACHABLE);
    const measured = measureOutage(probes, fault, probingEnd(history));
    const comparison = compare(predicted, measured, wasNoticed);
    const kept = judgeKept(operations.get(keptSeriesOf(series)) ?? [], fault.fromMs);
    return {
      name: series,
      ...(service !== undefined && { service }),
      predicted,
      measured,
      ...(kept && { kept }),
      comparison,
    };
  });
}

/** Until the first healing. Without a fault: from the steady state. */
function faultSpan(history: History): Span {
  const { faults, marks } = history;
  const toMs = faults.find(({ phase }) => phase === 'healing')?.t ?? probingEnd(history);
  return { fromMs: faults[0]?.t ?? marks.find(({ mark }) => mark === 'steady')?.t ?? toMs, toMs };
}

function measureOutage(all: readonly OperationRecord[], fault: Span, endMs: number): MeasuredOutage {
  const probes = all.filter(({ invoke }) => invoke >= fault.fromMs);
  const during = probes.filter(({ invoke }) => invoke <= fault.toMs);
  const failures = during.filter((probe) => !isSuccess(probe));
  const outages = outagesOf(probes);
  const lengthOf = (spans: readonly Span[]) =>
    Math.max(0, ...spans.map(({ fromMs, toMs }) => Math.min(toMs, endMs) - fromMs));
  const caused = outages.filter(({ fromMs }) => fromMs <= fault.toMs);
  const last = caused.at(-1);
  const times = [fault.fromMs, ...during.map(({ invoke }) => invoke), fault.toMs];
  const hasGap = during.length === 0 || times.some((t, at) => t - (times[at - 1] ?? t) > LONGEST_GAP_MS);
  const outcome = last === undefined ? 'keeps-serving' : last.toMs > fault.toMs ? 'stays-down' : 'returns';
  const lastFailure = failures.at(-1);
  return {
    outcome: hasGap ? 'unknown' : outcome,
    faultMs: fault.toMs - fault.fromMs,
    outageMs: lengthOf(caused),
    laterOutageMs: lengthOf(outages.slice(caused.length)),
    isStillDown: outages.at(-1)?.toMs === Infinity,
    probes: during.length,
    failed: failures.length,
    ...(lastFailure && { lastFailureMs: lastFailure.invoke - fault.fromMs }),
  };
}

/** One that has not ended lasts until Infinity. */
function outagesOf(probes: readonly OperationRecord[]): Span[] {
  const outages: Span[] = [];
  let row: OperationRecord[] = [];
  for (const probe of [...probes, undefined]) {
    if (probe !== undefined && isDown(probe)) {
      row.push(probe);
      continue;
    }
    if (row[0] && row.length >= IN_A_ROW) outages.push({ fromMs: row[0].invoke, toMs: probe?.invoke ?? Infinity });
    row = [];
  }
  return outages;
}

/** `wasNoticed`: a node became NotReady during the fault. Until then, nothing could have returned. */
function compare(predicted: WatchedInfo['predicted'], measured: MeasuredOutage, wasNoticed: boolean): Comparison {
  if (measured.outcome === 'unknown' || predicted.outcome === 'unknown') return 'unknown';
  const { min = 0, max = Infinity } = predicted.seconds ?? {};
  const [earliestMs, latestMs] = [min * 1000 - PRECISION_MS, max * 1000 + PRECISION_MS];
  if (measured.outcome === 'stays-down' && predicted.outcome !== 'keeps-serving') {
    const isTooShort = predicted.outcome === 'returns' ? measured.faultMs <= latestMs : !wasNoticed;
    if (isTooShort) return 'fault-too-short';
  }
  if (measured.outcome !== predicted.outcome) return 'differs';
  if (measured.outcome !== 'returns') return 'as-predicted';
  return measured.outageMs < earliestMs ? 'shorter' : measured.outageMs > latestMs ? 'longer' : 'as-predicted';
}

/**
 * Whether the drill should wait for a watched application that is down. One that is predicted to stay down gets as long
 * as the drill's own pods need to be replaced.
 */
export function isWatchedPending(history: History): boolean {
  const { watched = [] } = history.header;
  if (watched.length === 0) return false;
  const operations = operationsBySeries(history);
  if (watched.some(({ series }) => isWaiting(operations.get(keptSeriesOf(series)) ?? []))) return true;
  const down = watched.filter(({ series }) => operations.get(series)?.slice(-IN_A_ROW).some(isDown));
  if (down.length === 0) return false;
  const isHealing = history.faults.some(({ phase }) => phase === 'healing');
  const mayReturn = down.some(({ predicted }) => predicted.outcome !== 'stays-down');
  return isHealing || mayReturn || measure(history, { name: 'pods' }) === undefined;
}
