import { vi } from 'vitest';

/** How long a test waits for what must happen. Only a failure takes that long, however slow the host is. */
export const DEADLINE_MS = 300_000;

/**
 * Repeats `check` until it no longer throws, and returns its result. With fake timers, their clock moves on by
 * `stepMs` before each look.
 */
export function eventually<T>(check: () => T | Promise<T>, stepMs = 0): Promise<T> {
  const poll = () => {
    if (stepMs > 0) vi.advanceTimersByTime(stepMs);
    return check();
  };
  return vi.waitFor(poll, { timeout: DEADLINE_MS, interval: 10 });
}
