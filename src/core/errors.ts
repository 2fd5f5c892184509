// The one error class. Its codes are in error-codes.ts.
import { ERRORS, type ErrorCode, type ErrorFamily, FAMILIES } from './error-codes.ts';
import type { ErrorData } from './events.ts';

interface QuorateErrorOptions {
  /** The next step; replaces the general hint of the code. */
  readonly hint?: string;
  /** Facts for `-o json`, never secrets. */
  readonly data?: Readonly<Record<string, unknown>>;
  readonly cause?: unknown;
}

/** Every failure that reaches a user. `message` names the wrong value; `hint` names the next step. */
export class QuorateError extends Error {
  readonly code: ErrorCode;
  readonly hint: string;
  readonly data: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode, message: string, { hint, data = {}, cause }: QuorateErrorOptions = {}) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = 'QuorateError';
    this.code = code;
    this.hint = hint ?? ERRORS[code].hint;
    this.data = data;
  }

  get family(): ErrorFamily {
    return ERRORS[this.code].family;
  }

  get exitCode(): number {
    return FAMILIES[this.family];
  }
}

/** `--timeout` has expired. It stops a command as Ctrl-C does, but with the exit code of a timeout. */
export class DeadlineError extends QuorateError {
  constructor(message: string, options: QuorateErrorOptions = {}) {
    super('WAIT_TIMED_OUT', message, { ...options, data: { ...options.data, isExactTimeout: true } });
  }
}

/** The same failure with another message or hint, and with more data. */
export function amended(
  error: QuorateError,
  change: Partial<Pick<QuorateError, 'message' | 'hint' | 'data'>>,
): QuorateError {
  const { message = error.message, hint = error.hint } = change;
  const options = { hint, data: { ...error.data, ...change.data }, cause: error };
  return error instanceof DeadlineError
    ? new DeadlineError(message, options)
    : new QuorateError(error.code, message, options);
}

/** A DeadlineError also counts as ABORTED, so that no handler takes it for the failure of a machine. */
export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is QuorateError {
  if (error instanceof DeadlineError && codes.includes('ABORTED')) return true;
  return error instanceof QuorateError && codes.includes(error.code);
}

/** Turns any thrown value into a QuorateError; unknown ones become INTERNAL. */
export function toQuorateError(error: unknown): QuorateError {
  if (error instanceof QuorateError) return error;
  // The cleanup of a `using` has failed too. The first error is the cause.
  if (error instanceof SuppressedError) return toQuorateError(error.suppressed);
  const isFull = (error as { code?: unknown } | null)?.code === 'ENOSPC';
  return new QuorateError(isFull ? 'DISK_FULL' : 'INTERNAL', messageOf(error), { cause: error });
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Any failure as data for events. */
export function errorData(thrown: unknown): ErrorData {
  const { code, message, hint, family } = toQuorateError(thrown);
  return { code, message, hint, family };
}

/** The outcome in events. A run that `--timeout` ended has failed. */
export function failureOutcome(error: unknown): 'aborted' | 'failed' {
  return error instanceof QuorateError && error.code === 'ABORTED' ? 'aborted' : 'failed';
}
