// One factor for every timeout. waitFor, runCommand, scaledTimeout and timeoutSignal apply it, not callers.
import { QuorateError } from './errors.ts';

export const TIME_FACTOR_VARIABLE = 'QUORATE_TIME_FACTOR';
export const MAX_TIME_FACTOR = 100;
/** Node.js fires longer timers immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1;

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

/** Has its own timer, because Node.js garbage collects an AbortSignal.timeout inside AbortSignal.any. */
export function timeoutSignal(timeout: Timeout): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(timeoutReason()), scaled(timeout)).unref();
  return controller.signal;
}

export const timeoutReason = (): DOMException => new DOMException('no answer in time', 'TimeoutError');

/** Scales flags such as `--command-timeout=5s` of etcdctl, kubectl and rclone. */
export function scaledFlags(argv: readonly string[]): readonly string[] {
  return argv.map((word) => word.replace(/(?<=^--[a-z-]*timeout=)\d+(?=[smh]$)/, (n) => String(scaled(Number(n)))));
}
