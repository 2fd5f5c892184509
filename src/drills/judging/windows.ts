// Outage windows. An outage lasts from the last success to the first of three consecutive successes.
import type { History, OperationRecord, WatchRecord } from '../history/history.ts';
import type { OutageWindow } from './report-model.ts';

/** A single success between failures is luck. */
export const IN_A_ROW = 3;

/** An unclear result is not a success: a client would have to retry. */
export const isSuccess = ({ type }: OperationRecord): boolean => type === 'ok';

export function probingEnd({ marks, operations }: History): number {
  const mark = marks.find((one) => one.mark === 'probing-ended');
  return mark?.t ?? operations.reduce((latest, { complete }) => Math.max(latest, complete), 0);
}

/** Groups operations by series, omitting those that began after probing ended. */
export function operationsBySeries(history: History): ReadonlyMap<string, readonly OperationRecord[]> {
  const end = probingEnd(history);
  const bySeries = new Map<string, OperationRecord[]>();
  for (const operation of history.operations) {
    if (operation.invoke > end) break;
    const known = bySeries.get(operation.series);
    if (known === undefined) bySeries.set(operation.series, [operation]);
    else known.push(operation);
  }
  return bySeries;
}

/** The records of a series: watch records for a stream, operations for any other series. */
export interface SeriesRecords {
  readonly operations: readonly OperationRecord[];
  readonly watch: readonly WatchRecord[];
}

export type Span = Pick<OutageWindow, 'fromMs' | 'toMs'>;

/** Outages, and waits for responses that did arrive. */
export function unresponsiveSpans(records: SeriesRecords, endMs: number): readonly Span[] {
  const waits = records.operations
    .filter(isSuccess)
    .map(({ invoke, complete }) => ({ fromMs: invoke, toMs: complete }));
  return [...outagesOf(records, endMs), ...waits];
}

export function longestSpan(spans: readonly Span[]): number {
  return spans.reduce((longest, { fromMs, toMs }) => Math.max(longest, toMs - fromMs), 0);
}

/** An outage that did not end lasts until `endMs`. */
export function outagesOf({ operations, watch }: SeriesRecords, endMs: number): readonly OutageWindow[] {
  const closedStreams = watch.flatMap(({ event, t, error = 'ended' }, index) => {
    if (event !== 'ended' || t > endMs) return [];
    const next = watch.slice(index + 1).find((later) => later.event === 'opened' || later.event === 'listed');
    return [{ fromMs: t, toMs: next?.t ?? endMs, failed: 1, errors: [`1 × ${error}`] }];
  });
  return [...outageWindows(operations, endMs), ...closedStreams];
}

interface OpenWindow {
  readonly fromMs: number;
  failed: number;
  readonly errors: Map<string, number>;
}

/** "In a row" is the order of `invoke`: one request that hangs does not interrupt those that follow it. */
export function outageWindows(operations: readonly OperationRecord[], endMs: number): readonly OutageWindow[] {
  const windows: OutageWindow[] = [];
  let open: OpenWindow | undefined;
  let lastSuccess = Number.POSITIVE_INFINITY;
  /** Completions of the successes since the last failure. */
  let row: number[] = [];
  for (const operation of operations) {
    if (!isSuccess(operation)) {
      open ??= { fromMs: Math.min(lastSuccess, operation.invoke), failed: 0, errors: new Map() };
      const error = operation.error ?? operation.type;
      open.failed += 1;
      open.errors.set(error, (open.errors.get(error) ?? 0) + 1);
      row = [];
      continue;
    }
    lastSuccess = operation.complete;
    if (open === undefined) continue;
    row.push(operation.complete);
    const [first] = row;
    if (first === undefined || row.length < IN_A_ROW) continue;
    windows.push(closed(open, first));
    open = undefined;
  }
  return open === undefined ? windows : [...windows, closed(open, Math.max(endMs, open.fromMs))];
}

function closed({ fromMs, failed, errors }: OpenWindow, toMs: number): OutageWindow {
  const byCount = [...errors].sort(([, a], [, b]) => b - a);
  return { fromMs, toMs, failed, errors: byCount.map(([error, count]) => `${count} × ${error}`) };
}

/** Completion of the last success, or `fromMs` if that is later. undefined: no three failures follow it. */
export function lastSuccessTime(operations: readonly OperationRecord[], fromMs: number): number | undefined {
  const last = operations.findLastIndex(isSuccess);
  const failures = operations.slice(last + 1).filter(({ invoke }) => invoke >= fromMs);
  return failures.length < IN_A_ROW ? undefined : Math.max(fromMs, operations[last]?.complete ?? 0);
}

/** Completion of the first of three successes in a row that began at `fromMs` or later. */
export function recoveryTime(operations: readonly OperationRecord[], fromMs: number): number | undefined {
  const later = operations.filter(({ invoke }) => invoke >= fromMs);
  const first = later.findIndex((_operation, index) => {
    const row = later.slice(index, index + IN_A_ROW);
    return row.length === IN_A_ROW && row.every(isSuccess);
  });
  return later[first]?.complete;
}
