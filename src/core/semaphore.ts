import PQueue from 'p-queue';
import { abortError } from './time/wait.ts';

/** Limits how many tasks run in parallel. The others wait in order. */
export class Semaphore {
  readonly #queue: PQueue;

  constructor(concurrency: number) {
    this.#queue = new PQueue({ concurrency });
  }

  /** With a signal, throws ABORTED while it waits. */
  async use<T>({ signal }: { readonly signal?: AbortSignal }, work: () => Promise<T>): Promise<T> {
    if (signal === undefined) return this.#queue.add(work);
    if (signal.aborted) throw abortError(signal);
    // p-queue would also abandon a running task, which must keep its slot until it has cleaned up.
    const waiting = new AbortController();
    const leave = () => waiting.abort(abortError(signal));
    signal.addEventListener('abort', leave, { once: true });
    const start = () => {
      signal.removeEventListener('abort', leave);
      return work();
    };
    return this.#queue.add(start, { signal: waiting.signal });
  }
}
