// What was looked for is present, absent (undefined), or unknown.
import { toQuorateError } from './errors.ts';
import type { ErrorData } from './events.ts';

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
  return { unread: { code: error.code, message: error.message, hint: error.hint, family: error.family } };
}
