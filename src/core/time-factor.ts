// One factor for every timeout. waitFor, runCommand, patience and timeoutSignal apply it, so callers pass plain values.
import { QuorateError } from './errors.ts';

export const TIME_FACTOR_VARIABLE = 'QUORATE_TIME_FACTOR';
export const MAX_TIME_FACTOR = 100;
/** A longer timer of Node.js fires at once. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** `source` names where the text is from. Throws USAGE. */
export function parseTimeFactor(text: string, source: string): number {
  const factor = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (factor >= 1 && factor <= MAX_TIME_FACTOR) return factor;
  throw new QuorateError('USAGE', `${source} must be a number from 1 to ${MAX_TIME_FACTOR}, not "${text}"`, {
    hint: `for timeouts that are three times as long: export ${TIME_FACTOR_VARIABLE}=3`,
  });
}

/** Throws USAGE. */
export function timeFactor(): number {
  const text = process.env[TIME_FACTOR_VARIABLE];
  return text ? parseTimeFactor(text, TIME_FACTOR_VARIABLE) : 1;
}

/** A timeout in milliseconds or seconds, for code that measures time itself or hands it to another program. */
export function scaled(timeout: number): number {
  return Math.min(Math.round(timeout * timeFactor()), MAX_TIMER_MS);
}

/** Cancels the factor for a time that is final: one that the user typed, or the rest of a scaled timeout. */
export function exactly(ms: number): number {
  return ms / timeFactor();
}

/** AbortSignal.timeout with the factor. */
export function timeoutSignal(ms: number): AbortSignal {
  return AbortSignal.timeout(scaled(ms));
}

/** Scales flags such as `--command-timeout=5s` of etcdctl, kubectl and rclone. */
export function scaledFlags(argv: readonly string[]): readonly string[] {
  return argv.map((word) => word.replace(/(?<=^--[a-z-]*timeout=)\d+(?=[smh]$)/, (n) => String(scaled(Number(n)))));
}
