// Divides --timeout among the stages of a shutdown, so that a slow stage leaves time for the control planes.
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { firstLine } from '../../../core/text.ts';
import { timeoutSignal, unscaled } from '../../../core/time/time-factor.ts';
import { formatDuration, throwIfAborted } from '../../../core/time/wait.ts';

export interface Budget {
  /** When the command must have ended, in epoch milliseconds. Absent: only the stage's own deadlines apply. */
  readonly endMs: number | undefined;
  /** The fraction of the remaining time that the stage may use. */
  readonly share: number;
}

export type Outcome<T> = { readonly value: T } | { readonly failure: string };

/** A failure is a value, because the power goes off whether or not a stage succeeds. Throws only if `ctx` aborts. */
export async function runStage<T>(
  ctx: Context,
  { endMs, share }: Budget,
  work: (ctx: Context) => Promise<T>,
): Promise<Outcome<T>> {
  const limitMs = endMs === undefined ? undefined : Math.max(0, Math.floor((endMs - Date.now()) * share));
  const limit = limitMs === undefined ? undefined : timeoutSignal(unscaled(limitMs));
  try {
    return { value: await work(limit ? { ...ctx, signal: AbortSignal.any([ctx.signal, limit]) } : ctx) };
  } catch (error) {
    throwIfAborted(ctx);
    if (limit?.aborted) return { failure: `--timeout left only ${formatDuration(limitMs ?? 0)}` };
    return { failure: firstLine(messageOf(error)) };
  }
}
