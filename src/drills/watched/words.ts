// The predicted and the measured outage of a watched application, as all reports write them.
import type { Duration } from '../../assess/findings.ts';
import { count } from '../../core/terminal/format.ts';
import type { Comparison, DrillRunReport, KeptConnections, WatchedResult } from '../judging/report-model.ts';

export interface WatchedRow {
  readonly repetition: number;
  readonly name: string;
  readonly predicted: string;
  /** The reason for the prediction. */
  readonly why: string;
  readonly measured: string;
  /** What became of open connections. Absent: the history has no such probes. */
  readonly kept?: string;
  readonly comparison: Comparison;
  readonly result: string;
}

const RESULTS: Readonly<Record<Comparison, string>> = {
  'as-predicted': 'as predicted',
  shorter: 'shorter',
  longer: 'longer',
  differs: 'not as predicted',
  'fault-too-short': 'fault too short',
  unknown: 'unknown',
};

const seconds = (ms: number): string => `${Math.round(ms / 1000)} s`;
const range = ({ min, max }: Duration): string => `${Math.round(min)} to ${Math.round(max)} s`;

/** The repetitions of each application are together. */
export function watchedRows(runs: readonly DrillRunReport[]): WatchedRow[] {
  const rows = runs.flatMap(({ repetition, watched = [] }) =>
    watched.map((one) => {
      const { name, service, predicted, comparison } = one;
      const why = service === undefined || !name.startsWith('http') ? predicted.why : `${service}: ${predicted.why}`;
      const texts = { predicted: predictedText(one), measured: measuredText(one), result: RESULTS[comparison] };
      return { repetition, name, why, comparison, ...texts, ...(one.kept && { kept: keptText(one.kept) }) };
    }),
  );
  const names = [...new Set(rows.map(({ name }) => name))];
  return rows.sort((a, b) => names.indexOf(a.name) - names.indexOf(b.name));
}

function predictedText({ predicted: { outcome, stops, seconds, degradedSeconds } }: WatchedResult): string {
  if (outcome === 'returns') return `returns${seconds ? ` after ${range(seconds)}` : ''}`;
  if (outcome === 'keeps-serving')
    return `keeps serving${degradedSeconds ? `, errors for ${range(degradedSeconds)}` : ''}`;
  if (outcome === 'stays-down') return 'stays down';
  return stops ? 'stops, return unknown' : 'no prediction';
}

function measuredText({ measured }: WatchedResult): string {
  const { outcome, outageMs, laterOutageMs, faultMs, isStillDown, failed, lastFailureMs } = measured;
  const errors =
    lastFailureMs === undefined ? '' : `, ${count(failed, 'error')} in ${seconds(Math.max(lastFailureMs, 1000))}`;
  const text = {
    'keeps-serving': `kept serving${errors}`,
    returns: `returned after ${seconds(outageMs)}`,
    'stays-down': `stayed down, ${seconds(outageMs)}`,
    unknown: faultMs === 0 ? 'not measured' : 'not measured: probes are missing',
  }[outcome];
  const later = laterOutageMs === 0 ? '' : `; ${seconds(laterOutageMs)} down after healing`;
  return `${text}${later}${isStillDown ? '; still down at the end' : ''}`;
}

function keptText({ outcome, afterMs = 0 }: KeptConnections): string {
  return {
    unaffected: 'none of its open connections hung',
    stalled: `open connections stalled, and worked again after ${seconds(afterMs)}`,
    failed: `open connections failed after ${seconds(afterMs)}`,
    hung: `open connections still hung after ${seconds(afterMs)}`,
    unknown: 'no connection could be kept open',
  }[outcome];
}

/** What a reader needs to know below the table. */
export function watchedNotes(runs: readonly DrillRunReport[]): string[] {
  const short = runs
    .flatMap(({ watched = [] }) => watched)
    .filter(({ comparison }) => comparison === 'fault-too-short');
  const neededSeconds = Math.max(60, ...short.map(({ predicted }) => predicted.seconds?.max ?? 0));
  const hold = `the fault ended too early for a comparison; add: --hold ${Math.ceil((neededSeconds + 30) / 60)}m`;
  return [...(short.length > 0 ? [hold] : []), 'watched applications do not change the verdict'];
}
