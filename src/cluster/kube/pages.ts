// Long lists, page by page.
import { httpStatus, type KubeClient } from './client.ts';
import type { KnownKind, ObjectOf } from './kinds.ts';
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

/** About 2 MB of pods. */
const PAGE = 100;

/** What `keep` returns for each object of all namespaces. Only one page is in memory. Throws like paginate. */
export async function collect<K extends KnownKind, T>(
  kube: KubeClient,
  kind: K,
  keep: (object: ObjectOf<K>) => T | readonly T[],
  fieldSelector?: string,
): Promise<T[]> {
  const kept: T[] = [];
  for await (const { items } of paginate((after) => kube.list(kind, { fieldSelector, limit: PAGE, continue: after })))
    kept.push(...items.flatMap((item) => keep(item)));
  return kept;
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
