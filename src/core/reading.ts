// What was looked for is present, absent (undefined), or unknown.
import { errorData, toQuorateError } from './errors.ts';
import type { ErrorData } from './events.ts';
import { isTimeout } from './time/timeout-error.ts';

/** It may or may not exist. It has no field of the value, so no reader can mistake it for an empty one. */
export interface Unread {
  readonly unread: ErrorData;
}

export type Reading<T> = T | undefined | Unread;

export function isUnread(reading: unknown): reading is Unread {
  return typeof reading === 'object' && reading !== null && 'unread' in reading;
}

export function isPresent<T>(reading: Reading<T>): reading is T {
  return reading !== undefined && !isUnread(reading);
}

/** For code that only adds what it has seen. Never conclude from undefined that something does not exist. */
export function ifPresent<T>(reading: Reading<T>): T | undefined {
  return isUnread(reading) ? undefined : reading;
}

/** Rethrows ABORTED: an interrupted read says nothing about what was read. */
export function unread(thrown: unknown): Unread {
  const error = toQuorateError(thrown);
  if (error.code === 'ABORTED') throw error;
  // Other data may hold the output of a command, and readings reach support bundles.
  const flags = Object.entries({ ...error.data, timedOut: isTimeout(error) }).filter(([, value]) => value === true);
  return { unread: { ...errorData(error), ...(flags.length > 0 && { data: Object.fromEntries(flags) }) } };
}
