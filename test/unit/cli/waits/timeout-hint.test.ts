import { afterEach, describe, expect, it, vi } from 'vitest';
import { watchTimeouts, withTimeoutHint } from '../../../../src/cli/waits/timeout-hint.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { EventBus } from '../../../../src/core/events.ts';
import { cli } from '../harness.ts';

const late = new QuorateError('WAIT_TIMED_OUT', 'not met: cp1 has booted');
const adviceFor = (argv: readonly string[], env = {}) => withTimeoutHint(late, argv, env).hint.split('\n')[1];

afterEach(() => void vi.unstubAllEnvs());

describe('the hint of a timeout', () => {
  it('keeps the specific hint, and adds the command with a larger factor', () => {
    const error = new QuorateError('MACHINE_FAILED', 'cp1 did not boot', { hint: 'read its log', cause: late });
    expect(withTimeoutHint(error, ['up', '-f', 'my cluster.yaml'], {})).toMatchObject({
      code: 'MACHINE_FAILED',
      hint: "read its log\non slow machines, raise the timeouts: quorate --time-factor 3 up -f 'my cluster.yaml'",
    });
  });

  it.each([[['up', '--time-factor', '3']], [['--time-factor=3', 'up']]])('replaces the factor in %j', (argv) => {
    vi.stubEnv('QUORATE_TIME_FACTOR', '3');
    expect(adviceFor(argv)).toMatch(/: quorate --time-factor 9 up$/);
  });

  it('works under sudo and make', () => {
    expect(adviceFor(['up'], { SUDO_USER: 'ada' })).toMatch(/: sudo quorate --time-factor 3 up$/);
    expect(adviceFor(['up'], { MAKELEVEL: '1' })).toMatch(/: add QUORATE_TIME_FACTOR=3 to the arguments of make$/);
  });

  it('names no factor above the largest', () => {
    vi.stubEnv('QUORATE_TIME_FACTOR', '50');
    expect(adviceFor(['up'])).toContain('--time-factor 100 ');
    vi.stubEnv('QUORATE_TIME_FACTOR', '100');
    expect(adviceFor(['up'])).toBeUndefined();
  });

  it.each([
    [true, new QuorateError('ETCD_UNAVAILABLE', 'cp1: Error: context deadline exceeded')],
    [
      true,
      new QuorateError('MACHINE_UNREACHABLE', 'cp1 is unreachable over SSH: no login within 35 s', {
        data: { timedOut: true },
      }),
    ],
    [true, new QuorateError('API_UNREACHABLE', 'list nodes', { cause: new DOMException('', 'AbortError') })],
    [false, new QuorateError('MACHINE_UNREACHABLE', 'cp1 is unreachable over SSH: Connection refused')],
    [false, new QuorateError('ABORTED', 'stopped on request')],
    [false, new QuorateError('WAIT_TIMED_OUT', 'ran past its --timeout', { data: { isExactTimeout: true } })],
  ])('is added (%s) to %s', (isAdded, error) => {
    expect(withTimeoutHint(error, ['up'], {}).hint.includes('--time-factor')).toBe(isAdded);
  });
});

it('a result warns of the machines whose command timed out, unless it finished later or was stopped', () => {
  const stop = new AbortController();
  const [bus, watch] = [new EventBus(), watchTimeouts(stop.signal)];
  bus.subscribe(watch.onEvent);
  const command = { argv: ['facts'], exitCode: 0, durationMs: 1 };
  expect(watch.warning(['status'], {})).toBeUndefined();
  for (const machine of ['cp1', 'cp2']) bus.emit('command.finished', { ...command, machine, timedOut: true });
  bus.emit('command.finished', { ...command, machine: 'cp1' });
  expect(watch.warning(['status'], {})).toBe(
    'a command timed out on cp2; on slow machines, raise the timeouts: quorate --time-factor 3 status',
  );
  stop.abort();
  expect(watch.warning(['status'], {})).toBeUndefined();
});

describe('a bad time factor', () => {
  it('is refused as a flag, before and after the command', async () => {
    for (const argv of [
      ['--time-factor', '0', 'version'],
      ['version', '--time-factor', '0'],
    ]) {
      const { exitCode, stderr } = await cli(argv);
      expect([exitCode, stderr.split('\n')[0]]).toEqual([
        2,
        'error: --time-factor must be a number from 1 to 100, not "0"',
      ]);
    }
  });

  it('is refused as a variable before the command runs', async () => {
    vi.stubEnv('QUORATE_TIME_FACTOR', 'slow');
    const { exitCode, stdout, stderr } = await cli(['version']);
    expect([exitCode, stdout]).toEqual([2, '']);
    expect(stderr).toContain('QUORATE_TIME_FACTOR must be a number');
  });
});
