// How long to watch: until the probes have settled, and until everything is measured.
import type { Context } from '../../core/context.ts';
import { sleep, waitFor } from '../../core/time/wait.ts';
import type { History, HistoryRecord, OperationRecord } from '../history/history.ts';
import { sortRecords } from '../history/read-history.ts';
import type { FileRecorder } from '../history/recorder.ts';
import { measure } from '../judging/measure.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { isWatchedPending } from '../watched/outcome.ts';

/** A history while it is written. */
export interface LiveHistory {
  now(): number;
  /** The latest failure of any series. */
  lastFailure(): OperationRecord | undefined;
  /** Series without a single success. */
  failingSeries(): readonly string[];
  /** Whether a load balancer reports this machine's API server as down, or its node is not Ready. */
  isDown(machine: string): boolean;
  history(): History;
  close(): void;
}

/** Follows a recorder from its header on. */
export function createLiveHistory(recorder: FileRecorder): LiveHistory {
  const records: HistoryRecord[] = [];
  const failing = new Set<string>();
  const isUp = new Map<string, boolean>();
  let failure: OperationRecord | undefined;
  const close = recorder.subscribe((record) => {
    records.push(record);
    if (record.kind === 'header')
      for (const { name, connection } of record.series) if (connection !== 'stream') failing.add(name);
    if (record.kind === 'state' && record.what === 'backend') isUp.set(record.subject, record.value === 'up');
    if (record.kind === 'state' && record.what === 'node') isUp.set(record.subject, record.value === 'Ready');
    if (record.kind !== 'op') return;
    if (record.type === 'ok') failing.delete(record.series);
    else failure = record;
  });
  return {
    now: () => recorder.now(),
    lastFailure: () => failure,
    failingSeries: () => [...failing],
    isDown: (machine) => [...isUp].some(([subject, up]) => !up && subject.split('/').at(-1) === machine),
    history: () => sortRecords(records),
    close,
  };
}

/** No series may fail for this long before the first fault. */
const QUIET_MS = 1_500;
export const STEADY_STATE_DEADLINE_MS = 60_000;

/** Waits until all probes are connected and none fails. Throws WAIT_TIMED_OUT. */
export async function awaitSteadyState(ctx: Context, live: LiveHistory): Promise<void> {
  const start = live.now();
  const wait = { condition: 'every probe succeeds', deadlineMs: STEADY_STATE_DEADLINE_MS, intervalMs: 250 };
  await waitFor(ctx, wait, async () => {
    const failure = live.lastFailure();
    const failing = live.failingSeries();
    if (live.now() - Math.max(start, failure?.complete ?? 0) >= QUIET_MS)
      return failing.length === 0 || `no response yet: ${failing.join(', ')}`;
    return failure === undefined
      ? 'the probes have just started'
      : `${failure.series}: ${failure.error ?? failure.type}`;
  });
}

/** Probes for `observeMs`, then until everything is measured, up to the scenario's deadline. */
export async function observeRecovery(ctx: Context, live: LiveHistory, scenario: Scenario): Promise<void> {
  await sleep(scenario.observeMs, ctx);
  await awaitMeasurements(ctx, live, scenario, scenario.deadlineMs - scenario.observeMs);
}

/** Waits for at most `forMs`. Before the healing, metrics that count from the healing are not awaited. */
export async function awaitMeasurements(
  ctx: Context,
  live: LiveHistory,
  scenario: Scenario,
  forMs: number,
): Promise<void> {
  const end = live.now() + forMs;
  const isHealing = live.history().faults.some(({ phase }) => phase === 'healing');
  const metrics = scenario.expects
    .map(({ metric }) => metric)
    .filter((metric) => {
      const isAboutReturn = metric.name === 'outage' && metric.during === 'return';
      const needsHealing = isAboutReturn || ['acknowledged', 'back', 'ended'].includes(metric.name);
      return metric.name !== 'healthy' && (isHealing || !needsHealing);
    });
  while (live.now() < end) {
    const history = live.history();
    if (metrics.every((metric) => measure(history, metric) !== undefined) && !isWatchedPending(history)) return;
    await sleep(500, ctx);
  }
}
