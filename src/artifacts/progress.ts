import type { Context } from '../core/context.ts';
import type { EventData } from '../core/events.ts';

type Progress = EventData['artifact.progress'];

/** What changes while work goes on. `fraction` is 0..1; `detail` is the present step. */
export type ProgressState = Pick<Progress, 'fraction' | 'detail'>;

const INTERVAL_MS = 500;
/** Less progress than this is too little for an estimate. */
const MIN_FRACTION = 0.02;

/**
 * Emits artifact.progress while `work` runs: at once, twice a second with the latest state, and at the end. So the
 * elapsed time keeps moving while a linker prints nothing.
 */
export async function withProgress<T>(
  ctx: Context,
  artifact: string,
  stage: Progress['stage'],
  initial: ProgressState,
  work: (update: (state: ProgressState) => void) => Promise<T>,
): Promise<T> {
  const start = Date.now();
  let state = initial;
  let first: { readonly elapsedMs: number; readonly fraction: number } | undefined;
  const emit = (isLast: boolean) => {
    const elapsedMs = Date.now() - start;
    const expectedMs = first && state.fraction !== undefined ? expected(first, elapsedMs, state.fraction) : undefined;
    ctx.emit('artifact.progress', {
      artifact,
      stage,
      elapsedMs,
      ...(expectedMs === undefined ? {} : { expectedMs }),
      ...state,
      ...(isLast ? { finished: true } : {}),
    });
  };
  emit(false);
  const timer = setInterval(emit, INTERVAL_MS, false);
  try {
    return await work((next) => {
      state = { ...state, ...next };
      // Resumed downloads, and builds whose parts are known late, do not start at zero.
      if (next.fraction !== undefined) first ??= { elapsedMs: Date.now() - start, fraction: next.fraction };
    });
  } finally {
    clearInterval(timer);
    emit(true);
  }
}

/** The total time if the rest is as fast as everything since `first`. */
function expected(first: { elapsedMs: number; fraction: number }, elapsedMs: number, fraction: number) {
  const done = fraction - first.fraction;
  if (done < MIN_FRACTION) return undefined;
  return Math.round(elapsedMs + ((elapsedMs - first.elapsedMs) / done) * (1 - fraction));
}
