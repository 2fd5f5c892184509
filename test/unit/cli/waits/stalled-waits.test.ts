// When a wait is diagnosed, and where its cause appears.

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { causeOfStall } from '../../../../src/cli/waits/stall-cause.ts';
import { type FindCause, watchStalledWaits, withStallCause } from '../../../../src/cli/waits/stalled-waits.ts';
import type { PublishedSituation } from '../../../../src/cluster/findings/views.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { plainLines } from '../../../../src/core/terminal/progress/lines.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { waitFor } from '../../../../src/core/time/wait.ts';
import { recordingContext } from '../../../helpers/context.ts';

const CAUSE = {
  title: 'containerd does not run on w1',
  found: ['the unit is masked'],
  label: 'to repair it',
  command: 'quorate up',
  does: 'starts it',
};
const CONDITION = 'w1 is healthy again';

function watching(find: FindCause = async () => CAUSE) {
  const ctx = recordingContext();
  const findCause = vi.fn(find);
  const stalls = watchStalledWaits(ctx, findCause);
  const shown = () => ctx.events.filter(({ code }) => code === 'wait.stalled');
  return { ctx, findCause, stalls, shown, start: (condition = CONDITION) => stalls.watchWait({ condition }) };
}

const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1000);

describe('a wait', () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] }));
  afterEach(() => void vi.useRealTimers());

  it('without progress shows its cause once, and is diagnosed less and less often', async () => {
    const { findCause, shown, start } = watching();
    start().onReason('not Ready');
    await pass(44);
    expect(findCause).not.toHaveBeenCalled();
    await pass(1 + 90 + 180 + 300);
    expect(findCause).toHaveBeenCalledTimes(4);
    expect(shown().map(plainLines(PLAIN_THEME, false))).toEqual([
      [
        `after 45.0 s of waiting for "${CONDITION}", quorate diagnose found: containerd does not run on w1`,
        '  the unit is masked',
        '  to repair it: quorate up',
        '    starts it',
        '  the wait goes on; to stop it, press Ctrl-C',
      ].join('\n'),
    ]);
  });

  it.each([
    ['new reasons, as if they had an age in them', (round: number) => `${round} pods`, 120],
    ['the reasons of a crash loop', (round: number) => `state ${round % 2}`, 60],
  ])('with %s is diagnosed too', async (_what, reasonOf, expectedSeconds) => {
    const { findCause, start } = watching();
    const wait = start();
    let round = 0;
    for (; findCause.mock.calls.length === 0; round++) {
      wait.onReason(reasonOf(round));
      await pass(10);
    }
    expect(round * 10).toBe(expectedSeconds);
  });

  it('shares the diagnosis with parallel waits, and aborts it when its condition is met', async () => {
    const { findCause, start } = watching(() => new Promise(() => {}));
    const [first] = [start(), start('w2 is healthy again')];
    await pass(600);
    first.end(true);
    expect(findCause.mock.calls.map(([{ signal }]) => signal.aborted)).toEqual([true]);
  });

  it.each([
    [20, CAUSE],
    [40, undefined],
  ])('that ends %i s before its diagnosis has the cause %o', async (seconds, cause) => {
    const { stalls, shown, start } = watching(
      () => new Promise((resolve) => setTimeout(resolve, seconds * 1000, CAUSE)),
    );
    const wait = start();
    await pass(45);
    wait.end(false);
    const settled = stalls.settled();
    await pass(seconds);
    expect([(await settled)?.cause, shown()]).toEqual([cause, []]);
  });

  it('survives a diagnosis that fails, and tries again', async () => {
    const { findCause, shown, start } = watching();
    findCause.mockRejectedValueOnce(new Error('broken'));
    start();
    await pass(45 + 90);
    expect(shown()).toHaveLength(1);
  });

  it('forgets a cause that is gone, and that of a condition that is met', async () => {
    const { findCause, stalls, start } = watching();
    const wait = start();
    await pass(45);
    expect(stalls.latest()?.cause).toEqual(CAUSE);
    findCause.mockResolvedValueOnce(undefined);
    await pass(90);
    expect(stalls.latest()).toBeUndefined();
    await pass(180);
    wait.end(true);
    expect(stalls.latest()).toBeUndefined();
  });

  it('that times out has the cause in its error, and waits inside its probe are not diagnosed', async () => {
    const { ctx, findCause, stalls } = watching();
    const own = { ...ctx, watchWait: stalls.watchWait };
    const inner = () => waitFor(own, { condition: 'inner', deadlineMs: 600_000 }, () => new Promise(() => {}));
    const failure = waitFor(own, { condition: CONDITION, deadlineMs: 100_000 }, () =>
      inner().then(() => true as const),
    ).catch((error: unknown) => error);
    await pass(101);
    expect(findCause).toHaveBeenCalledTimes(1);
    expect(withStallCause(await failure, stalls.latest())).toMatchObject({
      code: 'WAIT_TIMED_OUT',
      message: expect.stringMatching(/^not met: .*found: containerd does not run on w1\n.*to repair it: quorate up/s),
      data: { condition: CONDITION, diagnosed: CAUSE },
    });
    const other = new QuorateError('USAGE', 'wrong');
    expect(withStallCause(other, undefined)).toBe(other);
  });
});

describe('the cause of a stalled wait', () => {
  const situation = (id: PublishedSituation['id'], machine?: string): PublishedSituation => {
    return { id, machine, title: `${id} ${machine}`, found: [], kind: 'repair', command: 'x', does: '' };
  };
  const situations = [situation('machine-down', 'w1'), situation('node-broken', 'w10')];

  it.each([
    [['w10'], 'node-broken w10'],
    [[], 'machine-down w1'],
  ])('in a step on %j is %s', (machines, title) => {
    expect(causeOfStall({ situations }, machines)).toMatchObject({ title, label: 'to repair it', command: 'x' });
  });

  it('is not that the cluster is yet to be built, or that a backup has failed', () => {
    expect(
      causeOfStall({ situations: [situation('no-cluster'), situation('backups-failing', 'cp1')] }, ['cp1']),
    ).toBeUndefined();
  });
});
