import { setImmediate, setTimeout } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { etcdctl } from '../../../../src/cluster/etcd/etcdctl.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { runCommand } from '../../../../src/core/processes/command.ts';
import {
  defaultTimeFactor,
  scaled,
  scaledTimeout,
  type Timeout,
  timeFactor,
  timeoutSignal,
  unscaled,
  withTimeFactor,
} from '../../../../src/core/time/time-factor.ts';
import { isTimeout } from '../../../../src/core/time/timeout-error.ts';
import { waitFor } from '../../../../src/core/time/wait.ts';
import { cleanEnvironment } from '../../../../src/machines/commands.ts';
import { remoteArgv } from '../../../../src/machines/ssh/remote-command.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';

const setVariable = (text: string) => vi.stubEnv('QUORATE_TIME_FACTOR', text);

afterEach(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
});

/** The error of a wait in which each attempt takes a second. */
function waitInVain(deadlineMs: Timeout): Promise<unknown> {
  vi.useFakeTimers({ toFake: ['Date'] });
  return waitFor(silentContext(), { condition: 'it works', deadlineMs, intervalMs: 1 }, async () => {
    vi.setSystemTime(Date.now() + 1_000);
    return 'not yet';
  }).catch((error: unknown) => error);
}

describe('the time factor', () => {
  it.each(['0', '0.5', '-2', '101', 'fast', '2x', '1e1', ' '])('cannot be "%s"', (text) => {
    setVariable(text);
    expect(timeFactor).toThrow(`QUORATE_TIME_FACTOR must be a number from 1 to 100, not "${text}"`);
  });

  it.each([
    [undefined, '', undefined, 1],
    [undefined, '', 4, 4],
    [undefined, '2.5', 4, 2.5],
    [1, '3', 4, 1],
    [2, 'bad', undefined, 2],
  ])('with flag %s, variable "%s" and cluster.yaml %s is %s, for one command', async (flag, text, field, wanted) => {
    setVariable(text);
    const used = await withTimeFactor(flag, async () => {
      defaultTimeFactor(field);
      return timeFactor();
    });
    expect([used, process.env.QUORATE_TIME_FACTOR]).toEqual([wanted, text]);
  });

  it('never makes a timer overflow', () => {
    setVariable('100');
    expect(scaled(24 * 3_600_000)).toBe(2 ** 31 - 1);
  });
});

describe('with a time factor of 3', () => {
  it('a wait lasts three times as long', async () => {
    setVariable('3');
    const error = await waitInVain(2_000);
    expect(error).toMatchObject({ code: 'WAIT_TIMED_OUT', data: { elapsedMs: 6_000 } });
    expect(isTimeout(error)).toBe(true);
  });

  it('a wait for a time that the user typed does not', async () => {
    setVariable('3');
    const error = await waitInVain(unscaled(2_000));
    expect(error).toMatchObject({ code: 'WAIT_TIMED_OUT', data: { elapsedMs: 2_000 } });
    expect(isTimeout(error)).toBe(false);
  });

  it('a command gets three times as long', async () => {
    setVariable('3');
    await expect(runCommand(silentContext(), ['sleep', '3600'], { timeoutMs: 20 })).rejects.toThrow(/within 60 ?ms/);
  });

  it('a request gets three times as long', () => {
    setVariable('3');
    vi.useFakeTimers();
    const { signal } = scaledTimeout(1_000);
    vi.advanceTimersByTime(2_999);
    expect(signal.aborted).toBe(false);
    vi.advanceTimersByTime(1);
    expect(signal.aborted).toBe(true);
  });

  it('an SSH host ends a command after this host does', () => {
    setVariable('3');
    const argv = remoteArgv(['true'], { user: 'root', inputBytes: 0, timeoutMs: 20_000 });
    expect(argv.slice(-4)).toEqual(['timeout', '--kill-after=5', '70', 'true']);
  });

  it('etcdctl waits three times as long', () => {
    setVariable('3');
    const flags = etcdctl('--command-timeout=1m', 'get', '--limit=5').filter((word) => /timeout|limit/.test(word));
    expect(flags).toEqual(['--dial-timeout=6s', '--command-timeout=15s', '--command-timeout=3m', '--limit=5']);
  });

  it.each([
    ['3', '15'],
    ['', '5'],
  ])('a script on a machine calculates with it ("%s")', async (text, wanted) => {
    setVariable(text);
    const argv = [...cleanEnvironment({}), 'sh', '-uc', renderScript('echo $((5 * TIME_FACTOR))')];
    expect((await runCommand(silentContext(), argv, { timeoutMs: 0 })).stdout.trim()).toBe(wanted);
  });
});

describe('timeoutSignal', () => {
  it('fires inside AbortSignal.any after a garbage collection', async () => {
    setFlagsFromString('--expose-gc');
    const collectGarbage: () => void = runInNewContext('gc');
    const signal = AbortSignal.any([new AbortController().signal, timeoutSignal(100)]);
    await setImmediate();
    collectGarbage();
    while (!signal.aborted) await setTimeout(10);
    expect(signal.reason?.name).toBe('TimeoutError');
  });
});
