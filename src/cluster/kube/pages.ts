// Long lists, page by page.
import { httpStatus, type KubeClient } from './client.ts';

/** A page as the library gives it. */
interface Page<T> {
  readonly items: readonly T[];
  readonly metadata?: { readonly _continue?: string };
}

/** Requests the page after a continue token, or the first page if there is no token. */
type AskPage<T> = (kube: KubeClient, after: string | undefined) => Promise<Page<T>>;

const GONE = 410;

/**
 * Yields the pages of a list. If the continue token expires, the list continues from a newer snapshot, so changed
 * objects may be missing or repeated (kubernetes.io, "Retrieving large results sets in chunks"). `connect` is called
 * before each page. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function* paginate<T>(
  connect: () => Promise<KubeClient>,
  ask: AskPage<T>,
): AsyncGenerator<{ readonly kube: KubeClient; readonly items: readonly T[] }> {
  let next: string | undefined;
  do {
    const kube = await connect();
    const page = await askOn(kube, ask, next);
    yield { kube, items: page.items };
    next = page.metadata?._continue || undefined;
  } while (next !== undefined);
}

async function askOn<T>(kube: KubeClient, ask: AskPage<T>, after: string | undefined): Promise<Page<T>> {
  try {
    return await ask(kube, after);
  } catch (error) {
    const newer = (error as { data?: { continue?: unknown } }).data?.continue;
    if (httpStatus(error) !== GONE || typeof newer !== 'string' || newer === after) throw error;
    return ask(kube, newer);
  }
}
