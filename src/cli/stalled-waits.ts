// Runs the diagnosis beside a wait that makes no progress. It never fails the command, and nothing waits for it.
import type { Context, WaitWatcher } from '../core/context.ts';
import { amended, QuorateError } from '../core/errors.ts';
import type { EventData, StallCause } from '../core/events.ts';
import { describeCause } from '../core/terminal/progress/words.ts';
import { scaled } from '../core/time-factor.ts';

/** A diagnosis costs ten seconds of CPU, and a component that restarts normally is back sooner. */
const STALLED_MS = 45_000;
/** A reason can change without progress, as when it has an age in it. So a wait counts as stalled after this long. */
const LONG_MS = 120_000;
/** The pause between two diagnoses doubles up to this. */
const LONGEST_PAUSE_MS = 300_000;

/** Undefined if the diagnosis finds no cause. */
export type FindCause = (ctx: Context) => Promise<StallCause | undefined>;

export interface StalledWaits {
  readonly watchWait: WaitWatcher;
  /** The last cause that was found for a wait whose condition has not been met. */
  latest(): EventData['wait.stalled'] | undefined;
}

export function watchStalledWaits(ctx: Context, findCause: FindCause): StalledWaits {
  let latest: EventData['wait.stalled'] | undefined;
  /** Parallel steps wait at the same time, and must not multiply the load. */
  let isDiagnosing = false;
  const watchWait: WaitWatcher = ({ condition, stalledMs = scaled(STALLED_MS) }) => {
    const startMs = Date.now();
    const over = new AbortController();
    const reasons = new Set<string>();
    let pauseMs = stalledMs;
    let timer: NodeJS.Timeout | undefined;
    let hasStalled = false;
    const schedule = (ms: number): void => {
      clearTimeout(timer);
      if (!over.signal.aborted) timer = setTimeout(() => void diagnose(), ms).unref();
    };
    const report = (cause: StallCause | undefined): void => {
      const known = latest?.cause;
      if (cause === undefined && latest?.condition !== condition) return;
      latest = cause && { condition, elapsedMs: Date.now() - startMs, cause };
      if (latest && (known?.title !== cause?.title || known?.command !== cause?.command))
        ctx.emit('wait.stalled', latest);
    };
    const diagnose = async (): Promise<void> => {
      if (isDiagnosing) return schedule(stalledMs);
      isDiagnosing = true;
      hasStalled = true;
      try {
        const silent = { emit: () => {}, redactor: ctx.redactor, signal: AbortSignal.any([ctx.signal, over.signal]) };
        const cause = await findCause(silent);
        // After an abort, every machine looks unreachable.
        if (!silent.signal.aborted) report(cause);
      } catch {
        // The wait shows its own reason, and the next diagnosis may succeed.
      }
      isDiagnosing = false;
      pauseMs = Math.min(pauseMs * 2, scaled(LONGEST_PAUSE_MS));
      schedule(pauseMs);
    };
    schedule(stalledMs);
    return {
      onReason: (reason) => {
        // The first reason is no progress, and neither is one that returns in a crash loop.
        if (hasStalled || reasons.has(reason) || reasons.add(reason).size === 1) return;
        const longMs = (stalledMs * LONG_MS) / STALLED_MS;
        schedule(Math.min(stalledMs, startMs + longMs - Date.now()));
      },
      end: (isMet) => {
        over.abort();
        clearTimeout(timer);
        if (isMet && latest?.condition === condition) latest = undefined;
      },
    };
  };
  return { watchWait, latest: () => latest };
}

/** The error with the cause of the wait that did not end, whichever error the step has made of its timeout. */
export function withStallCause(error: unknown, stall: EventData['wait.stalled'] | undefined): unknown {
  if (stall === undefined || !(error instanceof QuorateError) || error.code === 'INTERNAL') return error;
  const lines = describeCause(`while waiting for "${stall.condition}"`, stall.cause);
  return amended(error, { message: [error.message, ...lines].join('\n'), data: { diagnosed: stall.cause } });
}
