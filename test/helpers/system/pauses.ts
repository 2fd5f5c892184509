import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { afterEach, beforeEach } from 'vitest';

const { setTimeout: pause } = timers;
const { now } = Date;

/**
 * In the tests of this file a pause between two looks (`sleep`, `waitFor`) takes no time, and Date.now() says that it
 * has passed. Deadlines of connections and programs stay real. With a `factor`, deadlines pass after fewer looks.
 */
export function skipPauses(factor = 1): void {
  let skippedMs = 0;
  beforeEach(() => {
    skippedMs = 0;
    // A spy would keep a record of every call.
    Date.now = () => now() + skippedMs;
    timers.setTimeout = async (ms = 0, value, options) => {
      const result = await pause(0, value, options);
      skippedMs += ms * factor;
      return result;
    };
    // Those who have imported the function by name get the new one, too.
    syncBuiltinESMExports();
  });
  afterEach(() => {
    Date.now = now;
    timers.setTimeout = pause;
    syncBuiltinESMExports();
  });
}
