// One factor for every timeout. waitFor, runCommand and scaledTimeout apply it, not callers.
import { QuorateError } from '../errors.ts';

export const TIME_FACTOR_VARIABLE = 'QUORATE_TIME_FACTOR';
export const MAX_TIME_FACTOR = 100;
/** Node.js fires longer timers immediately. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** A number is multiplied by the factor. */
export type Timeout = number | { readonly exactMs: number };

/** `source` names where the text is from. Throws USAGE. */
export function parseTimeFactor(text: string, source: string): number {
  const factor = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (factor >= 1 && factor <= MAX_TIME_FACTOR) return factor;
  throw new QuorateError('USAGE', `${source} must be a number from 1 to ${MAX_TIME_FACTOR}, not "${text}"`, {
    hint: `for timeouts that are three times as long, use ${source}=3`,
  });
}

/** Throws USAGE. */
export function timeFactor(): number {
  const text = process.env[TIME_FACTOR_VARIABLE];
  return text ? parseTimeFactor(text, TIME_FACTOR_VARIABLE) : 1;
}

/**
 * Runs one command with the factor from its flag. Sets the environment variable, so that child processes inherit it.
 */
export async function withTimeFactor<T>(factor: number | undefined, work: () => Promise<T>): Promise<T> {
  const before = process.env[TIME_FACTOR_VARIABLE];
  // An invalid variable must fail here: waits treat an error as "not yet".
  if (factor === undefined) timeFactor();
  else process.env[TIME_FACTOR_VARIABLE] = String(factor);
  try {
    return await work();
  } finally {
    if (before === undefined) delete process.env[TIME_FACTOR_VARIABLE];
    else process.env[TIME_FACTOR_VARIABLE] = before;
  }
}

/** The factor of cluster.yaml applies unless the flag or the variable gives one. */
export function defaultTimeFactor(factor: number | undefined): void {
  if (factor !== undefined) process.env[TIME_FACTOR_VARIABLE] ||= String(factor);
}

/** A timeout in milliseconds or seconds, for code that measures time itself or hands it to another program. */
export function scaled(timeout: Timeout): number {
  if (typeof timeout !== 'number') return timeout.exactMs;
  return Math.min(Math.round(timeout * timeFactor()), MAX_TIMER_MS);
}

/** An unscaled time: typed by the user, or the remainder of a scaled timeout. */
export function unscaled(ms: number): Timeout {
  return { exactMs: ms };
}

/** A timeout is split into this many intervals. */
const PARTS = 20;

/**
 * On a busy host this process may be scheduled late, with the response already waiting. So the timeout runs in
 * intervals, and pending data is read between them. `end` cancels it. Not AbortSignal.timeout, which Node.js garbage
 * collects inside AbortSignal.any.
 */
export function scaledTimeout(
  timeout: Timeout,
): Disposable & { readonly signal: AbortSignal; readonly end: () => void } {
  const controller = new AbortController();
  const partMs = scaled(timeout) / PARTS;
  let left = PARTS;
  let timer: NodeJS.Timeout;
  const wait = () => {
    timer = setTimeout(() => {
      left -= 1;
      if (left > 0) wait();
      else controller.abort(new DOMException('no answer in time', 'TimeoutError'));
    }, partMs).unref();
  };
  wait();
  const end = () => clearTimeout(timer);
  return { signal: controller.signal, end, [Symbol.dispose]: end };
}

/** A scaledTimeout that nobody cancels. */
export const timeoutSignal = (timeout: Timeout): AbortSignal => scaledTimeout(timeout).signal;

/** Scales flags such as `--command-timeout=5s` of etcdctl, kubectl and rclone. */
export function scaledFlags(argv: readonly string[]): readonly string[] {
  return argv.map((word) => word.replace(/(?<=^--[a-z-]*timeout=)\d+(?=[smh]$)/, (n) => String(scaled(Number(n)))));
}
