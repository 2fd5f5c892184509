import { describe, expect, it } from 'vitest';
import { abortOnSignals, withDefaultSignals } from '../../../src/cli/signals.ts';

describe('a command that streams output until Ctrl-C', () => {
  it('is stopped by it, and leaves no handler behind', () => {
    const before = process.listenerCount('SIGHUP');
    const { signal, [Symbol.dispose]: remove } = abortOnSignals();
    expect(process.listenerCount('SIGINT')).toBeGreaterThan(0);
    // Not SIGINT: the test runner listens to that one.
    process.emit('SIGHUP', 'SIGHUP');
    expect(signal.reason).toMatchObject({ code: 'ABORTED' });
    remove();
    expect(process.listenerCount('SIGHUP')).toBe(before);
  });
});

it('a long computation leaves signals their default action, and gives the handlers back', async () => {
  const { signal, [Symbol.dispose]: remove } = abortOnSignals();
  expect(await withDefaultSignals(async () => process.listenerCount('SIGTERM'))).toBe(0);
  process.emit('SIGHUP', 'SIGHUP');
  expect(signal.aborted).toBe(true);
  remove();
});
