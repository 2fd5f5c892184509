// Long lists, page by page.
import { httpStatus } from './client.ts';
import type { List } from './resources.ts';

/** Requests the page after a continue token, or the first page if there is no token. */
type ReadPage<T> = (after: string | undefined) => Promise<List<T>>;

const GONE = 410;

/**
 * Yields the pages of a list. If the continue token expires, the list continues from a newer snapshot, so changed
 * objects may be missing or repeated (kubernetes.io, "Retrieving large results sets in chunks"). Throws
 * API_UNREACHABLE, KUBE_FAILED.
 */
export async function* paginate<T>(read: ReadPage<T>): AsyncGenerator<List<T>> {
  let next: string | undefined;
  do {
    const page = await readAfter(read, next);
    yield page;
    next = page.metadata?.continue || undefined;
  } while (next !== undefined);
}

async function readAfter<T>(read: ReadPage<T>, after: string | undefined): Promise<List<T>> {
  try {
    return await read(after);
  } catch (error) {
    const newer = (error as { data?: { continue?: unknown } }).data?.continue;
    if (httpStatus(error) !== GONE || typeof newer !== 'string' || newer === after) throw error;
    return read(newer);
  }
}
