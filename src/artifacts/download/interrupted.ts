// Downloads that a server began to serve and did not finish. They are repeated, and never replaced by a build.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { sleep } from '../../core/wait.ts';
import { isEnvEnabled } from '../settings.ts';
import { isFatal } from '../source.ts';

/** Concurrent downloads: enough to fill a fast link while one server is slow. */
export const CONCURRENCY = 4;
/** A pull-through cache may be fetching the missing layer. */
const PAUSE_MS = 3_000;

/** A download failed although its server has responded in this run, so a retry may succeed. */
export class InterruptedError extends Error {}

/** Downloads all items, then retries interrupted downloads once. Returns the non-fatal errors. */
export async function downloadEach<T>(
  ctx: Context,
  items: readonly T[],
  download: (item: T) => Promise<unknown>,
  concurrency: number = CONCURRENCY,
): Promise<ReadonlyMap<T, unknown>> {
  const errors = new Map<T, unknown>();
  const attempt = async (item: T): Promise<void> => {
    try {
      await download(item);
      errors.delete(item);
    } catch (error) {
      if (isFatal(error)) throw error;
      errors.set(item, error);
    }
  };
  await mapLimit(items, concurrency, attempt);
  const again = items.filter((item) => errors.get(item) instanceof InterruptedError);
  if (again.length > 0) {
    await sleep(PAUSE_MS, ctx);
    await mapLimit(again, concurrency, attempt);
  }
  return errors;
}

interface Named {
  readonly name: string;
  readonly version: string;
}

/**
 * Throws ARTIFACT_UNAVAILABLE if a download was interrupted: the fallback build would take many minutes, and its result
 * would stay in the cache.
 */
export function refuseInterrupted(errors: Iterable<readonly [Named, unknown]>): void {
  const interrupted = [...errors].filter(([, error]) => error instanceof InterruptedError);
  if (interrupted.length === 0 || isEnvEnabled('QUORATE_BUILD_IF_INTERRUPTED')) return;
  const lines = interrupted.map(([{ name, version }, error]) => `\n  ${name} ${version}: ${messageOf(error)}`);
  throw new QuorateError('ARTIFACT_UNAVAILABLE', `downloads did not finish:${lines.join('')}`, {
    hint: 'run the same command again to resume them; to build from source instead, set QUORATE_BUILD_IF_INTERRUPTED=1',
    data: { missing: interrupted.map(([{ name, version }]) => ({ name, version })) },
  });
}
