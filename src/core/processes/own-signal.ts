import { setMaxListeners } from 'node:events';

/**
 * Runs `work` with a signal that aborts with any of `sources`. A signal of AbortSignal.any lives as long as its
 * sources once a listener stays on it, so a process that runs for months would grow.
 */
export async function withOwnSignal<T>(
  sources: readonly AbortSignal[],
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const own = new AbortController();
  // Many requests share one signal, and each listener is removed below.
  setMaxListeners(0, own.signal, ...sources);
  const follow = (): void => {
    const aborted = sources.find((source) => source.aborted);
    if (aborted !== undefined) own.abort(aborted.reason);
  };
  follow();
  for (const source of sources) source.addEventListener('abort', follow);
  try {
    return await work(own.signal);
  } finally {
    for (const source of sources) source.removeEventListener('abort', follow);
  }
}
