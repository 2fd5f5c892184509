// Ends a probe that outlives the deadline of its wait. A probe uses clients that were opened with the context of the
// whole run, so its signal travels with the async call chain: commands, API requests and pauses obey it.
import { AsyncLocalStorage } from 'node:async_hooks';
import { QuorateError } from '../errors.ts';
import { MAX_TIMER_MS } from './time-factor.ts';

/** An aborted probe gets this long to end its commands, so that they do not overlap with the caller's cleanup. */
const WIND_DOWN_MS = 1_000;

export const OVERDUE = Symbol('overdue');

const enclosing = new AsyncLocalStorage<readonly AbortSignal[]>();

/** The signals of the probes that the calling code is a part of. Empty outside of a wait. */
export function probeSignals(): readonly AbortSignal[] {
  return enclosing.getStore() ?? [];
}

/**
 * Runs `probe`, and aborts it once `leftMs` is used up. `leftMs` is asked again then, because a deadline can move.
 * Returns OVERDUE even if the probe ignores the abort.
 */
export async function limitProbe<T>(leftMs: () => number, probe: () => Promise<T>): Promise<T | typeof OVERDUE> {
  const own = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const after = (ms: number) =>
    new Promise<typeof OVERDUE>((resolve) => {
      timer = setTimeout(resolve, Math.min(ms, MAX_TIMER_MS), OVERDUE);
    });
  const running = enclosing.run([...probeSignals(), own.signal], probe);
  try {
    do {
      const result = await Promise.race([running, after(leftMs())]);
      if (result !== OVERDUE) return result;
    } while (leftMs() > 0);
    // Not ABORTED: another step may share a connection that this probe was opening, and must try again.
    own.abort(new QuorateError('COMMAND_TIMED_OUT', 'no response before the deadline of the wait'));
    await Promise.race([Promise.allSettled([running]), after(WIND_DOWN_MS)]);
    return OVERDUE;
  } finally {
    clearTimeout(timer);
  }
}

/** For reads that turn every failure into a result: an overdue probe must not pass such a result on. */
export function throwIfOverdue(): void {
  for (const signal of probeSignals()) signal.throwIfAborted();
}
