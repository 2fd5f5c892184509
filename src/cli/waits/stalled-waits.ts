// Runs the diagnosis beside a wait that makes no progress. It never fails or delays a change.
import { once } from 'node:events';
import type { Context, WaitWatcher } from '../../core/context.ts';
import { amended, QuorateError } from '../../core/errors.ts';
import type { EventData, StallCause } from '../../core/events.ts';
import { describeCause } from '../../core/terminal/progress/words.ts';
import { scaled } from '../../core/time/time-factor.ts';

/** A diagnosis costs ten seconds of CPU, and a component that restarts normally is back sooner. */
const STALLED_MS = 45_000;
/** A reason can change without progress, as when it has an age in it. So a wait counts as stalled after this long. */
const LONG_MS = 120_000;
/** The pause between two diagnoses doubles up to this. */
const LONGEST_PAUSE_MS = 300_000;
/** A diagnosis waits for the timeouts of a broken machine. */
const SETTLE_MS = 30_000;

/** Undefined if the diagnosis finds no cause. */
export type FindCause = (ctx: Context) => Promise<StallCause | undefined>;

type Stall = EventData['wait.stalled'];

export interface StalledWaits {
  readonly watchWait: WaitWatcher;
  /** The last cause that was found for a wait whose condition has not been met. */
  latest(): Stall | undefined;
  /** As `latest`. If no cause is known, it gives a diagnosis in progress a moment to finish. */
  settled(): Promise<Stall | undefined>;
  /** Aborts a diagnosis in progress. */
  close(): void;
}

export function watchStalledWaits(ctx: Context, findCause: FindCause): StalledWaits {
  const closed = new AbortController();
  let latest: Stall | undefined;
  /** One at a time: parallel steps wait together, and must not multiply the load. */
  let running: Promise<void> | undefined;
  const diagnose = async (unneeded: AbortSignal, report: (cause: StallCause | undefined) => void): Promise<void> => {
    const signal = AbortSignal.any([ctx.signal, closed.signal, unneeded]);
    try {
      const cause = await findCause({ emit: () => {}, redactor: ctx.redactor, signal });
      // After an abort, every machine looks unreachable.
      if (!signal.aborted) report(cause);
    } catch {
      // The wait shows its own reason, and the next diagnosis may succeed.
    }
  };
  const watchWait: WaitWatcher = ({ condition, stalledMs = scaled(STALLED_MS) }) => {
    const startMs = Date.now();
    const met = new AbortController();
    let isOver = false;
    const report = (cause: StallCause | undefined): void => {
      const known = latest?.cause;
      if (cause === undefined && latest?.condition !== condition) return;
      latest = cause && { condition, elapsedMs: Date.now() - startMs, cause };
      const isNew = known?.title !== cause?.title || known?.command !== cause?.command;
      if (latest && isNew && !isOver) ctx.emit('wait.stalled', latest);
    };
    const timer = stallTimer(stalledMs, async () => {
      if (running !== undefined) return;
      running = diagnose(met.signal, report);
      await running;
      running = undefined;
    });
    return {
      onReason: timer.onReason,
      // After a timeout, a diagnosis in progress goes on: the error may still get its cause.
      end: (isMet) => {
        isOver = true;
        timer.stop();
        if (isMet) met.abort();
        if (isMet && latest?.condition === condition) latest = undefined;
      },
    };
  };
  const settled = async () => {
    if (latest === undefined && running !== undefined) {
      const limit = setTimeout(() => closed.abort(), scaled(SETTLE_MS));
      await Promise.race([running, once(closed.signal, 'abort')]);
      clearTimeout(limit);
    }
    return latest;
  };
  return { watchWait, latest: () => latest, settled, close: () => closed.abort() };
}

/** Calls `onStall` once a wait has had no new reason for `stalledMs`, and then at growing intervals. */
function stallTimer(stalledMs: number, onStall: () => Promise<void>) {
  const latestMs = Date.now() + (stalledMs * LONG_MS) / STALLED_MS;
  const reasons = new Set<string>();
  let timer: NodeJS.Timeout | undefined;
  let pauseMs = stalledMs;
  let state: 'waiting' | 'stalled' | 'stopped' = 'waiting';
  const fire = async (): Promise<void> => {
    state = 'stalled';
    await onStall();
    pauseMs = Math.min(pauseMs * 2, scaled(LONGEST_PAUSE_MS));
    schedule(pauseMs);
  };
  const schedule = (ms: number): void => {
    clearTimeout(timer);
    if (state !== 'stopped') timer = setTimeout(() => void fire(), ms).unref();
  };
  schedule(stalledMs);
  return {
    onReason: (reason: string): void => {
      // The first reason is no progress, and neither is one that returns in a crash loop.
      if (state !== 'waiting' || reasons.has(reason) || reasons.add(reason).size === 1) return;
      schedule(Math.min(stalledMs, latestMs - Date.now()));
    },
    stop: (): void => {
      state = 'stopped';
      clearTimeout(timer);
    },
  };
}

/** The error with the cause of the wait that did not end, whichever error the step has made of its timeout. */
export function withStallCause(error: unknown, stall: Stall | undefined): unknown {
  if (stall === undefined || !(error instanceof QuorateError) || error.code === 'INTERNAL') return error;
  const lines = describeCause(`while waiting for "${stall.condition}"`, stall.cause);
  return amended(error, { message: [error.message, ...lines].join('\n'), data: { diagnosed: stall.cause } });
}
