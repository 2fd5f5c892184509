// What the reads of one look at a cluster share: a session on each machine, credentials, connections. It ends with
// that look, so nothing is left from before a change.
import type { Context } from './context.ts';

export interface Shared {
  /** Outlives the callers that give up early. */
  readonly ctx: Context;
  readonly values: Map<string, Promise<unknown>>;
}

/** `work` only reads, and what it leaves running is aborted. Inside other such work, it shares with that. */
export async function sharing<T>(ctx: Context, work: (ctx: Context) => Promise<T>): Promise<T> {
  if (isSharing(ctx)) return work(ctx);
  const over = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, over.signal]), shared: (): Shared => scope };
  const scope: Shared = { ctx: own, values: new Map() };
  try {
    return await work(own);
  } finally {
    over.abort();
  }
}

export const isSharing = ({ shared }: Context): boolean => shared?.().ctx.signal.aborted === false;

/** Runs `make` once while sharing, and again after it has failed or its value is stale. */
export async function sharedValue<T>(
  ctx: Context,
  key: string,
  make: (ctx: Context) => Promise<T>,
  isStale?: (value: T) => boolean,
): Promise<T> {
  const scope = isSharing(ctx) ? ctx.shared?.() : undefined;
  if (scope === undefined) return make(ctx);
  const known = scope.values.get(key) as Promise<T> | undefined;
  const forget = (value: Promise<T>) => scope.values.get(key) === value && scope.values.delete(key);
  if (known === undefined) {
    const made = make(scope.ctx);
    scope.values.set(key, made);
    made.catch(() => forget(made));
    return made;
  }
  if (!isStale?.(await known)) return known;
  forget(known);
  return sharedValue(ctx, key, make);
}
