// Downloads that a server began to serve and did not finish. They are repeated.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { sleep } from '../../core/time/wait.ts';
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
