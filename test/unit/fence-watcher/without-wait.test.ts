import { describe, expect, it } from 'vitest';
import { Seconds } from './seconds.ts';
import type { Box } from './world.ts';

const OFF = { state: 'off', offBy: 'button' } as const;
/** Kubernetes' grace period, and the watcher's wait for a machine that is off or not. */
const TIMERS = { off: 17 + 10, other: 17 + 30 };

describe.each([1, 2, 3, 4, 5])('with timing %d', (seed) => {
  async function runFor(seconds: number, fault: (w1: Box, run: Seconds) => unknown, planes = 3): Promise<Seconds> {
    const run = await new Seconds(seed, planes).begin();
    await fault(run.world.box('w1'), run);
    await run.pass(seconds);
    return run;
  }
  const expectFirst = ({ effects: [first] }: Seconds, what: string, seconds: number) => {
    expect(first?.what).toBe(what);
    expect(first?.seconds).toBeGreaterThanOrEqual(seconds);
    expect(first?.seconds).toBeLessThan(seconds + 3);
  };
  const all = ({ world }: Seconds, change: Partial<Box>) => world.boxes.map((box) => Object.assign(box, change));

  it.each(['w1', 'cp2'])('%s loses power: it is fenced within 9 s, and nothing is switched', async (name) => {
    const { effects } = await runFor(60, (_, { world }) => Object.assign(world.box(name), OFF));
    expect(effects.map(({ what }) => what)).toEqual([`${name} taint`]);
    expect(effects[0]?.seconds).toBeLessThanOrEqual(9);
  });

  it('a BMC that reports the loss 6 s late is asked again', async () => {
    const { effects } = await runFor(8, async (w1, run) => {
      Object.assign(w1, OFF).bmc.mode = 'says-on';
      await run.pass(6);
      w1.bmc.mode = 'ok';
    });
    expect(effects.map(({ what }) => what)).toEqual(['w1 taint']);
  });

  it('a partition: the power is cut after the whole wait', async () => {
    expectFirst(await runFor(55, (w1) => Object.assign(w1, { state: 'dead' })), 'w1 off', TIMERS.other);
  });

  it.each(['read-only', 'unreadable'] as const)('a switch reboots for 30 s, with the API %s: nothing', async (api) => {
    const { effects } = await runFor(60, async (w1, run) => {
      all(Object.assign(run, { api }), { state: 'dead' });
      // Also a BMC that restarts with the switch, and reports "off" meanwhile.
      w1.bmc.mode = api === 'read-only' ? 'says-off' : 'ok';
      await run.pass(30);
      all(Object.assign(run, { api: 'up' }), { state: 'up' });
    });
    expect(effects).toEqual([]);
  });

  it('a saturated node that neither renews nor replies for 25 s: nothing', async () => {
    const { effects } = await runFor(60, async (w1, run) => {
      w1.state = 'dead';
      await run.pass(25);
      w1.state = 'up';
    });
    expect(effects).toEqual([]);
  });

  it.each(['read-only', 'unreadable'] as const)('the API is %s: a machine that is off waits', async (api) => {
    const { effects } = await runFor(25, (w1, run) => [Object.assign(run, { api }), Object.assign(w1, OFF)]);
    expect(effects).toEqual([]);
  });

  it('a lost zone keeps its wait', async () => {
    const run = await runFor(35, (w1, { world }) => [w1, world.box('cp1')].map((box) => Object.assign(box, OFF)));
    expectFirst(run, 'cp1 taint', TIMERS.off);
  });

  it('a BMC that lies about a reachable machine is overruled', async () => {
    const { effects, world } = await runFor(120, (w1) => {
      Object.assign(w1, { state: 'no-kubelet' }).bmc.mode = 'says-off';
    });
    expect([effects, new Set(world.box('w1').refused)]).toEqual([[], new Set(['alive'])]);
  });

  it('a BMC that lies about a control plane whose member votes is overruled', async () => {
    const { effects } = await runFor(120, (_, { world }) => {
      Object.assign(world.box('cp1'), { state: 'only-etcd' }).bmc.mode = 'says-off';
    });
    expect(effects).toEqual([]);
  });

  it('a BMC that has lied at the last check is not believed about a cut-off machine', async () => {
    const run = await runFor(55, async (w1, { world }) => {
      w1.bmc.mode = 'says-off';
      await world.checkDevices();
      w1.state = 'dead';
    });
    expectFirst(run, 'w1 off', TIMERS.other);
  });

  it('a BMC whose lie begins with a partition is believed, and recorded for the check of the boot ID', async () => {
    const { effects, world } = await runFor(10, (w1) => {
      Object.assign(w1, { state: 'dead' }).bmc.mode = 'says-off';
    });
    expect([effects.map(({ what }) => what), world.box('w1').isFoundOff]).toEqual([['w1 taint'], true]);
  });

  it('a BMC without power: the PDU switches after the whole wait', async () => {
    expectFirst(await runFor(55, (w1) => Object.assign(w1, OFF, { offBy: 'supply' })), 'w1 off', TIMERS.other);
  });

  it('a hypervisor keeps its wait', async () => {
    expectFirst(await runFor(35, (w1) => Object.assign(w1, OFF, { isVirtual: true })), 'w1 taint', TIMERS.off);
  });

  it('one control plane is too few witnesses', async () => {
    expectFirst(await runFor(35, (w1) => Object.assign(w1, OFF), 1), 'w1 taint', TIMERS.off);
  });

  it('a machine that starts again after the first "off" keeps its power for the whole wait', async () => {
    const run = await runFor(50, async (w1, seconds) => {
      Object.assign(w1, OFF);
      while (!w1.isOffWhileLate && w1.lateness === undefined) await seconds.pass(0.1);
      w1.state = 'dead';
    });
    expect(run.world.box('w1').isFoundOff).toBe(false);
    expectFirst(run, 'w1 off', TIMERS.other);
  });

  it.each<[string, (w1: Box, run: Seconds) => unknown]>([
    ['it is cordoned', (w1) => Object.assign(w1, { isCordoned: true })],
    ['it was shut down', (w1) => Object.assign(w1, { offBy: 'shutdown' })],
    ['another run has the lock', (_, { world }) => Object.assign(world, { isOtherRun: true })],
    ['the watcher is cut off', (_, { world }) => Object.assign(world, { isWatcherCutOff: true })],
  ])('a machine that is off is left alone if %s', async (_, more) => {
    expect((await runFor(60, (w1, run) => more(Object.assign(w1, OFF), run))).effects).toEqual([]);
  });
});
