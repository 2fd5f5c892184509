import { setTimeout as sleep } from 'node:timers/promises';

/** For everything that must happen, however slow the host is: a wait that is over sooner costs nothing. */
export const DEADLINE_MS = 600_000;

/** Polls until `probe` returns neither undefined nor false. At the deadline it fails with `what` and the last error. */
export async function until<T>(
  what: string,
  probe: () => Promise<T | false | undefined>,
  { everyMs = 250, deadlineMs = DEADLINE_MS }: { readonly everyMs?: number; readonly deadlineMs?: number } = {},
): Promise<T> {
  const end = Date.now() + deadlineMs;
  let last: unknown = 'nothing seen';
  do {
    try {
      const value = await probe();
      if (value !== undefined && value !== false) return value;
    } catch (error) {
      last = error;
    }
    await sleep(everyMs);
  } while (Date.now() < end);
  throw new Error(
    `waited ${deadlineMs / 60_000} minutes until ${what}: ${last instanceof Error ? last.message : last}`,
  );
}
