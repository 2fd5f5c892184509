import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { scaledTimeout } from '../../../../src/core/time/time-factor.ts';

it('a scaled timeout does not expire because this process was blocked', async () => {
  const limit = scaledTimeout(20);
  const end = Date.now() + 100;
  while (Date.now() < end);
  // What arrived meanwhile is read in this turn.
  await turn();
  expect(limit.signal.aborted).toBe(false);
  limit.end();
});

it('a scaled timeout expires without a response', async () => {
  const { signal } = scaledTimeout(1);
  await new Promise((resolve) => {
    signal.addEventListener('abort', resolve, { once: true });
    // The limit itself keeps no process alive.
    const alive = setInterval(() => signal.aborted && clearInterval(alive), 10);
  });
  expect(signal.reason).toMatchObject({ name: 'TimeoutError' });
});
