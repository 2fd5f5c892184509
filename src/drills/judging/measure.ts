// Computes a MetricQuery from a history. Without sufficient evidence the result is undefined, never 0.
import type { History, OperationRecord, SeriesInfo } from '../history/history.ts';
import type { MetricQuery } from './report-model.ts';
import {
  countRoleChanges,
  detectBackendDown,
  detectNewLeader,
  detectNewLeaseHolder,
  detectNewVipHolder,
  detectNodeNotReady,
  detectPodsRescheduled,
  lastInjected,
  type ReactionDetector,
} from './signs.ts';
import {
  isSuccess,
  lastSuccessTime,
  longestSpan,
  operationsBySeries,
  outagesOf,
  probingEnd,
  recoveryTime,
  type SeriesRecords,
  type Span,
  unresponsiveSpans,
} from './windows.ts';

type Query<Name extends MetricQuery['name']> = Extract<MetricQuery, { readonly name: Name }>;
type OutageQuery = Query<'outage'>;

/** undefined: it did not happen, or is unknown. Also works while the history is being written. */
export function measure(history: History, query: MetricQuery): number | undefined {
  switch (query.name) {
    case 'outage':
      return greatest(selectSeries(history, query).map((series) => longestOutage(history, series, query.during)));
    case 'quickest': {
      const operations = selectSeries(history, query).flatMap((series) => askedMeanwhile(history, series).operations);
      const waits = operations.filter(({ type }) => type !== 'fail').map(({ invoke, complete }) => complete - invoke);
      return waits.length === 0 ? undefined : Math.min(...waits);
    }
    case 'acknowledged':
      return acknowledgedDuring(history, query);
    case 'failed': {
      const asked = askedOf(history, query.series).filter(({ invoke }) => invoke >= steadyStateTime(history));
      return asked.length === 0 ? undefined : asked.filter((operation) => !isSuccess(operation)).length;
    }
    case 'back':
    case 'ended': {
      const from = lastOf(history, query.from);
      if (from === undefined) return undefined;
      const edge = query.name === 'back' ? recoveryTime : lastSuccessTime;
      const at = edge(askedOf(history, query.series), from);
      return at === undefined ? undefined : at - from;
    }
    case 'healthy': {
      const from = recoversFrom(history);
      const healthy = history.marks.find(({ mark, t }) => mark === 'healthy' && from !== undefined && t >= from);
      return from === undefined || healthy === undefined ? undefined : healthy.t - from;
    }
    case 'changes':
      return countRoleChanges(history, query.what);
    default: {
      // From the start of the injection: a machine becomes unreachable before its last process is dead.
      const fault = lastInjected(history);
      const seen = fault === undefined ? undefined : signOf(query)(history, fault)?.at;
      return fault === undefined || seen === undefined ? undefined : Math.max(0, seen - fault.injectingMs);
    }
  }
}

function signOf(query: Query<'leader' | 'vip' | 'backend' | 'node' | 'pods'> | Query<'holder'>): ReactionDetector {
  if (query.name === 'holder') return (history, fault) => detectNewLeaseHolder(history, fault, query);
  const signs = {
    leader: detectNewLeader,
    vip: detectNewVipHolder,
    backend: detectBackendDown,
    node: detectNodeNotReady,
    pods: detectPodsRescheduled,
  };
  return signs[query.name];
}

/** How long the drill waited for an event that never came. undefined: not an event, or not observable. */
export function timeWaitedWithoutEvent(history: History, query: MetricQuery): number | undefined {
  const from = waitsFrom(history, query);
  return from === undefined ? undefined : probingEnd(history) - from;
}

function waitsFrom(history: History, query: MetricQuery): number | undefined {
  switch (query.name) {
    case 'outage':
    case 'quickest':
    case 'acknowledged':
    case 'failed':
    case 'changes':
      return undefined;
    // Probing ends when the cluster is healthy or the wait times out. An earlier end proves nothing.
    case 'healthy':
      return history.marks.some(({ mark }) => mark === 'probing-ended') ? recoversFrom(history) : undefined;
    case 'back':
    case 'ended': {
      const from = lastOf(history, query.from);
      const isAsked = askedOf(history, query.series).some(({ invoke }) => from !== undefined && invoke >= from);
      return isAsked ? from : undefined;
    }
    default: {
      const fault = lastInjected(history);
      return fault !== undefined && signOf(query)(history, fault) !== undefined ? fault.injectingMs : undefined;
    }
  }
}

function lastOf({ faults }: History, wanted: 'healing' | 'healed'): number | undefined {
  return faults.findLast(({ phase }) => phase === wanted)?.t;
}

/** When the last healing began, or the injection of a fault that heals itself. */
function recoversFrom(history: History): number | undefined {
  return lastOf(history, 'healing') ?? lastInjected(history)?.injectingMs;
}

/** The series that a query selects: a single series, or the series of all targets or all other machines. */
export function selectSeries(
  { header, faults }: History,
  { series, on }: Pick<OutageQuery, 'series' | 'on'>,
): readonly string[] {
  if (on === undefined && !series.includes('*')) return [series];
  const hit = new Set(faults.flatMap(({ targets }) => targets));
  const isMeant = ({ name, machine }: SeriesInfo) =>
    machine !== undefined &&
    name === series.replace('*', machine) &&
    (on === undefined || hit.has(machine) === (on === 'targets'));
  return header.series.filter(isMeant).map(({ name }) => name);
}

/** undefined if any input is undefined. */
function greatest(values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter((value) => value !== undefined);
  return known.length === 0 || known.length < values.length ? undefined : Math.max(...known);
}

function askedOf(history: History, series: string): readonly OperationRecord[] {
  return operationsBySeries(history).get(series) ?? [];
}

/** When the cluster was healthy and the probes had settled. What failed before says nothing about the drill. */
export function steadyStateTime({ marks }: History): number {
  return marks.find(({ mark }) => mark === 'steady')?.t ?? 0;
}

const healingAt = ({ faults }: History) => faults.find(({ phase }) => phase === 'healing')?.t;

function longestOutage(history: History, series: string, during: OutageQuery['during']): number | undefined {
  const records = recordsOf(history, series);
  const steady = steadyStateTime(history);
  if (records.watch.length === 0 && !records.operations.some(({ complete }) => complete >= steady)) return undefined;
  if (during === 'return' && healingAt(history) === undefined) return undefined;
  return longestSpan(unresponsiveSpans(records, probingEnd(history)).filter(isWithin(history, during)));
}

function recordsOf(history: History, series: string): SeriesRecords {
  return { operations: askedOf(history, series), watch: history.watch.filter((record) => record.series === series) };
}

function isWithin(history: History, during: OutageQuery['during']): (span: Span) => boolean {
  const steady = steadyStateTime(history);
  const healing = healingAt(history);
  return ({ fromMs, toMs }) =>
    toMs > steady && (during === undefined || (during === 'return') === (healing !== undefined && fromMs >= healing));
}

/** Upper bound of an outage: late timers record the last response before the outage too late. */
export function longestPossibleOutage(history: History, query: OutageQuery): number {
  const lagAt = (at: number) => history.costs.find(({ t }) => t >= at)?.lagMs ?? 0;
  const possible = selectSeries(history, query).flatMap((series) =>
    outagesOf(recordsOf(history, series), probingEnd(history))
      .filter(isWithin(history, query.during))
      .map(({ fromMs, toMs }) => toMs - fromMs + lagAt(fromMs)),
  );
  return Math.max(0, ...possible);
}

/** The longest time without a pending operation, up to the last operation. Probes are blind in such a gap. */
export function longestGap(history: History, { during, ...query }: OutageQuery): number {
  const healing = healingAt(history);
  const from = during === 'return' && healing !== undefined ? healing : steadyStateTime(history);
  const to = during === 'fault' && healing !== undefined ? healing : Number.POSITIVE_INFINITY;
  let longest = 0;
  for (const series of selectSeries(history, query)) {
    const operations = askedOf(history, series);
    let covered = operations[0]?.complete ?? 0;
    for (const { invoke, complete } of operations) {
      longest = Math.max(longest, Math.min(invoke, to) - Math.max(covered, from));
      covered = Math.max(covered, complete);
    }
  }
  return longest;
}

/** Operations that began while the last fault was active. */
function askedMeanwhile(history: History, series: string, graceMs = 0) {
  const fault = lastInjected(history);
  const from = (fault?.injectedMs ?? Number.POSITIVE_INFINITY) + graceMs;
  const to = fault?.healingMs ?? probingEnd(history);
  return { to, operations: askedOf(history, series).filter(({ invoke }) => invoke >= from && invoke <= to) };
}

/** Operations must also end during the fault: waiting until the fault is healed does not count. */
function acknowledgedDuring(history: History, query: Query<'acknowledged'>): number | undefined {
  const asked = selectSeries(history, query).map((series) => askedMeanwhile(history, series, query.graceMs));
  if (asked.every(({ operations }) => operations.length === 0)) return undefined;
  return asked.flatMap(({ to, operations }) => operations.filter((each) => isSuccess(each) && each.complete <= to))
    .length;
}
