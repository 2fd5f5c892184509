import { QuorateError } from '../core/errors.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** 128 + SIGINT, the shells' convention. */
const FORCED_EXIT_CODE = 130;

export interface SignalHandlers {
  /** Stops gracefully. */
  readonly abort: (reason: QuorateError) => void;
  readonly say: (text: string) => void;
  /** Restores the terminal before the process ends at once. */
  readonly restore: () => void;
}

/** The first Ctrl-C stops gracefully, the second immediately. Returns a function that removes the handlers. */
export function handleSignals(handlers: SignalHandlers): () => void {
  let isStopping = false;
  const onSignal = (signal: NodeJS.Signals) => {
    if (isStopping) {
      handlers.restore();
      process.exit(FORCED_EXIT_CODE);
    }
    isStopping = true;
    handlers.say('stopping ... (again to force)');
    handlers.abort(new QuorateError('ABORTED', `interrupted by ${signal}`));
  };
  for (const signal of SIGNALS) process.on(signal, onSignal);
  return () => {
    for (const signal of SIGNALS) process.off(signal, onSignal);
  };
}

/** For commands that run until Ctrl-C, and say nothing about it. */
export function abortOnSignals(): Disposable & { readonly signal: AbortSignal } {
  const controller = new AbortController();
  const abort = (reason: QuorateError) => controller.abort(reason);
  return { signal: controller.signal, [Symbol.dispose]: handleSignals({ abort, say: () => {}, restore: () => {} }) };
}

/** For commands that hand the terminal to another program, which gets Ctrl-C. Returns a function that undoes it. */
export function leaveSignalsToChild(): () => void {
  const ignore = () => {};
  process.on('SIGINT', ignore);
  return () => {
    process.off('SIGINT', ignore);
  };
}

/**
 * For work that only reads, and may compute for seconds. Handlers cannot run during a computation, so the signals get
 * their default action meanwhile, and end the process at once.
 */
export async function withDefaultSignals<T>(work: () => Promise<T>): Promise<T> {
  const handlers = SIGNALS.flatMap((signal) => process.listeners(signal).map((handler) => ({ signal, handler })));
  for (const { signal, handler } of handlers) process.off(signal, handler);
  try {
    return await work();
  } finally {
    for (const { signal, handler } of handlers) process.on(signal, handler);
  }
}
