// Overlaps the timeouts of reads: a read that is late keeps its whole timeout, and its fallback starts beside it.
import type { Context } from '../context.ts';
import { scaled } from './time-factor.ts';
import { throwIfAborted } from './wait.ts';

/** A healthy peer responds sooner, so it causes no extra request. */
const LATE_MS = 1_000;

/** Returns `read`. If it is late, `prefetch` starts what would follow its failure, and keeps the result with `once`. */
export async function prefetchIfLate<T>(read: Promise<T>, prefetch: () => Promise<unknown>): Promise<T> {
  // The caller that needs the result gets the error.
  const timer = setTimeout(() => void Promise.allSettled([prefetch()]), scaled(LATE_MS));
  try {
    return await read;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Asks the peers in turn, and all remaining ones at once when the response is late. The first success aborts the other
 * requests, so `ask` must only read. `failure` gets the errors in the order of the peers.
 */
export async function firstResponse<Peer, T>(
  ctx: Context,
  peers: readonly Peer[],
  ask: (ctx: Context, peer: Peer) => Promise<T>,
  failure: (errors: readonly unknown[]) => unknown,
): Promise<T> {
  const over = new AbortController();
  const own: Context = { ...ctx, signal: AbortSignal.any([ctx.signal, over.signal]) };
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<'late'>((resolve) => {
    timer = setTimeout(resolve, scaled(LATE_MS), 'late');
  });
  const requests: Promise<T>[] = [];
  try {
    for (const peer of peers) {
      requests.push(ask(own, peer));
      const outcome = Promise.any(requests).then(
        () => 'responded',
        () => 'failed',
      );
      if ((await Promise.race([outcome, late])) === 'responded' || ctx.signal.aborted) break;
    }
    return await Promise.any(requests);
  } catch (error) {
    throwIfAborted(ctx);
    throw error instanceof AggregateError ? failure(error.errors) : error;
  } finally {
    clearTimeout(timer);
    over.abort();
  }
}
