// Watches deliver every event once, in the order of revisions, with the value that was written.
import type { History, OperationRecord, SeriesInfo, WatchRecord } from '../history/history.ts';
import type { Anomaly, CheckResult } from '../judging/report-model.ts';
import { probingEnd } from '../judging/windows.ts';
import { operationLine, pluralize, quoted, seconds, toCheckResult, watchLine } from './evidence.ts';

interface Written {
  /** In the order of their revisions. */
  readonly acknowledged: readonly (OperationRecord & { readonly revision: number })[];
  readonly byRevision: ReadonlyMap<number, OperationRecord>;
  /** All values of each key, except from writes that definitely failed. */
  readonly possible: ReadonlyMap<string, ReadonlySet<string>>;
}

interface Stream {
  readonly series: SeriesInfo;
  readonly records: readonly WatchRecord[];
  /** The stream must deliver the revisions after this one, up to `upTo`; undefined: the stream never began. */
  readonly from: number | undefined;
  readonly upTo: number;
  readonly delivered: ReadonlyMap<number, WatchRecord>;
  /** Revisions that a new list skipped: exclusive, inclusive. */
  readonly jumped: readonly (readonly [number, number])[];
  /** Whether the stream must deliver writes to this key. */
  readonly owes: (key?: string) => boolean;
  readonly rewinds: readonly Anomaly[];
}

export function checkWatch(history: History): CheckResult {
  const written = writtenIn(history);
  const streams = history.header.series
    .filter(({ connection }) => connection === 'stream')
    .map((series) => followStream(series, history.watch));
  const rewinds = streams.flatMap((stream) => stream.rewinds);
  const missed = streams.flatMap((stream) => missedBy(stream, written));
  const stalled = streams.flatMap((stream) => stalls(stream, history, written));
  const wrong = streams.flatMap(({ delivered }) => [...delivered.values()].flatMap((put) => wrongValue(put, written)));
  const events = streams.reduce((sum, { delivered }) => sum + delivered.size, 0);
  const counts = {
    streams: streams.length,
    events,
    jumps: streams.reduce((sum, { jumped }) => sum + jumped.length, 0),
    missed: missed.length,
    rewinds: rewinds.length,
    wrong: wrong.length,
  };
  return toCheckResult('watch', {
    counts,
    anomalies: [...rewinds, ...missed, ...stalled, ...wrong],
    doubt: events === 0 ? 'no watch delivered an event' : closedAtEnd(streams, history),
    detail: `${pluralize(events, 'event')} on ${pluralize(streams.length, 'stream')}, in order and without a gap`,
  });
}

function writtenIn({ operations }: History): Written {
  const possible = new Map<string, Set<string>>();
  const acknowledged: (OperationRecord & { readonly revision: number })[] = [];
  for (const operation of operations) {
    const { name, key, value, type, revision } = operation;
    if ((name !== 'write' && name !== 'add') || key === undefined || typeof value !== 'string') continue;
    if (type !== 'fail') possible.set(key, (possible.get(key) ?? new Set()).add(value));
    if (type === 'ok' && revision !== undefined) acknowledged.push({ ...operation, revision });
  }
  acknowledged.sort((a, b) => a.revision - b.revision);
  return { acknowledged, byRevision: new Map(acknowledged.map((write) => [write.revision, write])), possible };
}

function followStream(series: SeriesInfo, watch: readonly WatchRecord[]): Stream {
  const records = watch.filter((record) => record.series === series.name);
  const delivered = new Map<number, WatchRecord>();
  const jumped: [number, number][] = [];
  const rewinds: Anomaly[] = [];
  let from: number | undefined;
  /** Everything up to this revision was delivered or skipped. */
  let position: WatchRecord | undefined;
  for (const record of records) {
    const { event, revision } = record;
    if (revision === undefined) continue;
    const before = position?.revision ?? Number.NEGATIVE_INFINITY;
    const isEvent = event === 'put' || event === 'delete';
    // This record delivers no event, and later events must not leave a gap.
    if (event === 'opened' && position !== undefined) continue;
    if (position !== undefined && (isEvent ? revision <= before : revision < before)) {
      rewinds.push(rewind(position, record));
      continue;
    }
    if (event === 'listed' && from !== undefined && revision > before) jumped.push([before, revision]);
    if (event === 'put') delivered.set(revision, record);
    from ??= isEvent ? revision - 1 : revision;
    // A watch opened without a list may still deliver the revision that it was opened at.
    position = event === 'opened' ? { ...record, revision: revision - 1 } : record;
  }
  const owes = owedBy(series, [...delivered.values()]);
  const upTo = position?.revision ?? Number.NEGATIVE_INFINITY;
  return { series, records, from, upTo, delivered, jumped, owes, rewinds };
}

/** The keys that a series declares, or else all keys that it delivered. */
function owedBy({ keys }: SeriesInfo, delivered: readonly WatchRecord[]): Stream['owes'] {
  const seen = new Set(delivered.map(({ key }) => key));
  if (keys === undefined) return (key) => seen.has(key);
  const isMeant = (key: string, named: string) =>
    named.endsWith('*') ? key.startsWith(named.slice(0, -1)) : key === named;
  return (key) => key !== undefined && keys.some((named) => isMeant(key, named));
}

function rewind(position: WatchRecord, record: WatchRecord): Anomaly {
  const what = position.revision === record.revision ? 'repeats' : 'goes back to';
  const text = `${record.series} ${what} revision ${record.revision} at ${seconds(record.t)}, after ${position.revision}`;
  return { t: record.t, text, excerpt: [position, record].map(watchLine) };
}

/** Writes acknowledged at least this long before the end of probing must have been delivered. */
const SETTLING_MS = 5_000;

/** Streams that ended, and were not opened again in time. */
function closedAtEnd(streams: readonly Stream[], history: History): string | undefined {
  const end = probingEnd(history) - SETTLING_MS;
  const closed = streams.filter(({ records }) => {
    const last = records.at(-1);
    return last?.event === 'ended' && last.t < end;
  });
  if (closed.length === 0) return undefined;
  const names = closed.map(({ series }) => series.name).join(', ');
  return `${names} ended and was not reopened, and no write shows whether the API was available`;
}

/**
 * Detects a stream that stopped delivering, which has no gaps and would otherwise pass. A closed stream must deliver
 * only writes after the last failed write: before that, it may have found no server to reconnect to.
 */
function stalls(stream: Stream, history: History, { acknowledged }: Written): readonly Anomaly[] {
  const { records, from, upTo, owes } = stream;
  const last = records.at(-1);
  if (from === undefined || last === undefined) return [];
  const end = probingEnd(history) - SETTLING_MS;
  const since = last.event === 'ended' ? lastFailedWrite(history, owes) : Number.NEGATIVE_INFINITY;
  const owed = acknowledged.find(
    ({ key, revision, invoke, complete }) => owes(key) && revision > upTo && invoke >= since && complete < end,
  );
  if (owed === undefined) return [];
  const how = last.event === 'ended' ? `has not been open since ${seconds(last.t)}` : 'is open';
  const text = `${last.series} ${how} and delivered nothing after revision ${upTo}; it missed the write of revision ${owed.revision} at ${seconds(owed.complete)}`;
  return [{ t: owed.complete, text, excerpt: [watchLine(last), operationLine(owed)] }];
}

function lastFailedWrite({ operations }: History, owes: Stream['owes']): number {
  return operations
    .filter(({ name, key, type }) => (name === 'write' || name === 'add') && type !== 'ok' && owes(key))
    .reduce((latest, { complete }) => Math.max(latest, complete), Number.NEGATIVE_INFINITY);
}

function missedBy(stream: Stream, { acknowledged }: Written): readonly Anomaly[] {
  const { records, from, upTo, delivered, jumped, owes } = stream;
  if (from === undefined) return [];
  const missed = acknowledged.filter(
    ({ key, revision }) =>
      revision > from &&
      revision <= upTo &&
      owes(key) &&
      !delivered.has(revision) &&
      !jumped.some(([after, to]) => revision > after && revision <= to),
  );
  return missed.map((write) => {
    const next = records.findIndex(({ event, revision = 0 }) => event !== 'opened' && revision > write.revision);
    const [before, behind] = [records[next - 1], records[next]];
    const t = behind?.t ?? write.complete;
    const text =
      `${behind?.series ?? 'a stream'} never delivered revision ${write.revision} (${quoted(write.value)} of ${write.key}), ` +
      `but was past it at ${seconds(t)}`;
    const shown = [before, behind].filter((record) => record !== undefined).map(watchLine);
    return { t, text, excerpt: [operationLine(write), ...shown] };
  });
}

function wrongValue(put: WatchRecord, { byRevision, possible }: Written): readonly Anomaly[] {
  const { series, key = '', value, revision = 0, t } = put;
  const anomaly = (why: string, lines: readonly string[]): readonly Anomaly[] => [
    {
      t,
      text: `${series} delivered ${quoted(value)} of ${key} with revision ${revision} at ${seconds(t)}, ${why}`,
      excerpt: [...lines, watchLine(put)],
    },
  ];
  const write = byRevision.get(revision);
  if (write !== undefined && (write.key !== key || write.value !== value)) {
    return anomaly(`but that revision belongs to ${quoted(write.value)} of ${write.key}`, [operationLine(write)]);
  }
  // An event without a value is an empty set. A key that was not written during the drill holds an older value.
  const values = possible.get(key);
  return value === undefined || values === undefined || values.has(value) ? [] : anomaly('which no client wrote', []);
}
