import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { retryConnection } from '../../../../src/change/engine/retry-connection.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { Machine } from '../../../../src/machines/machine.ts';

const unreachable = () => new QuorateError('MACHINE_UNREACHABLE', 'cp1 is unreachable');
let attempts = 0;

/** Fails until that many attempts have been made. */
const failing = (times: number) => async () => {
  if (++attempts <= times) throw unreachable();
  return 'done';
};
const machine = (responds: () => boolean) =>
  ({ exec: async () => responds() || Promise.reject(unreachable()) }) as unknown as Machine;

beforeEach(() => {
  attempts = 0;
});

describe('a step whose machine is unreachable', () => {
  it('is tried three times while another machine responds', async () => {
    const machines = [machine(() => false), machine(() => true)];
    await expect(retryConnection(silentContext(), failing(9), machines)).rejects.toThrow('unreachable');
    expect(attempts).toBe(3);
  });

  it('waits while none responds', async () => {
    expect(await retryConnection(silentContext(), failing(3), [machine(() => false)])).toBe('done');
  });

  it('gives up once none has responded for minutes', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const slow = () => {
      vi.setSystemTime(Date.now() + 200_000);
      return failing(9)();
    };
    await expect(retryConnection(silentContext(), slow, [machine(() => false)])).rejects.toThrow('unreachable');
    expect(attempts).toBe(2);
  });
});
