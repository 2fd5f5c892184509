import { describe, expect, it } from 'vitest';
import { type Box, LIMITS, MINUTE, World } from './world.ts';

const DAY = 24 * 60 * MINUTE;
const cycleOf = (name: string) => ['off', 'taint', 'on', 'unfence'].map((effect) => `${name} ${effect}`);

async function run(world: World, minutes: number, killedAfter?: number): Promise<void> {
  for (let round = 0; round < minutes; round++) {
    world.pass(MINUTE);
    await world.checkDevices();
    await world.round(killedAfter);
  }
}

async function watched({ workers = 2, zones = 3, limits = {} } = {}) {
  const world = Object.assign(new World(3, workers, zones), { limits });
  await run(world, 1);
  return { world, w1: world.box('w1'), w2: world.box('w2') };
}

describe('a control plane that its device has reported as off, before --after has passed', () => {
  async function logAfter(states: Readonly<Record<string, Box['state']>>): Promise<readonly string[]> {
    const { world } = await watched({ workers: 0 });
    for (const [name, state] of Object.entries(states)) Object.assign(world.box(name), { state, isSeenOff: true });
    world.pass(MINUTE / 2);
    await world.round();
    return world.log;
  }

  it('is fenced, and stays off', async () => {
    expect(await logAfter({ cp1: 'off' })).toEqual(['cp1 taint']);
  });

  it('is left alone if its power has returned, or the quorum is lost', async () => {
    expect(await logAfter({ cp1: 'dead' })).toEqual([]);
    expect(await logAfter({ cp1: 'off', cp2: 'off' })).toEqual([]);
  });
});

describe('a machine that hangs', () => {
  it.each([1, 2, 3, 4])('is cycled and counted once if watchers are killed after step %d', async (killedAfter) => {
    for (const name of ['w1', 'cp1']) {
      const { world } = await watched();
      world.box(name).state = 'dead';
      await run(world, 2, killedAfter);
      await run(world, 4);
      expect(world.log).toEqual(cycleOf(name));
      expect(world.box(name).progress?.attemptsMs).toHaveLength(1);
    }
  });

  it('is left alone after its third restart, also on the next day', async () => {
    const { world, w1 } = await watched();
    for (let failure = 0; failure < 4; failure++) {
      w1.state = 'dead';
      await run(world, 4);
    }
    world.pass(2 * DAY);
    await run(world, 1);
    expect(w1.restarts).toHaveLength(3);
  });

  async function withStuckDevices(minutes: number) {
    const { world, w1 } = await watched();
    for (const device of [w1.bmc, w1.pdu]) device.mode = 'stuck';
    w1.state = 'dead';
    await run(world, minutes);
    return { world, w1 };
  }

  it.each(['silent', 'stuck'] as const)('is fenced after its devices were %s, which is no restart', async (mode) => {
    const { world, w1 } = await withStuckDevices(0);
    for (const device of [w1.bmc, w1.pdu]) device.mode = mode;
    await run(world, mode === 'silent' ? 120 : 4);
    w1.bmc.mode = 'ok';
    await run(world, 20);
    expect([world.log, w1.progress?.attemptsMs.length]).toEqual([cycleOf('w1'), 1]);
  });

  it('gets five attempts within a day', async () => {
    const { world, w1 } = await withStuckDevices(120);
    expect([w1.refused.filter((reason) => reason === 'failed').length, w1.refused.at(-1)]).toEqual([5, 'attempts']);
    w1.bmc.mode = 'ok';
    world.pass(DAY);
    await run(world, 3);
    expect(world.log).toEqual(cycleOf('w1'));
  });

  it('counts an attempt that the watcher has not survived', async () => {
    const { world, w1 } = await watched();
    w1.state = 'dead';
    await run(world, 6, 1);
    expect(w1.refused).toEqual(['attempts']);
  });

  it('is fenced when a person has switched it off after the last attempt', async () => {
    const { world, w1 } = await withStuckDevices(10);
    Object.assign(w1, { state: 'off', offBy: 'button' });
    await run(world, 1);
    expect(world.log).toEqual(['w1 taint']);
  });

  it('is fenced while another machine is in repair', async () => {
    const { world, w1, w2 } = await watched({ workers: 20, zones: 0 });
    Object.assign(w2, { isCordoned: true, state: 'off' });
    w1.state = 'dead';
    await run(world, 3);
    expect(world.log).toEqual(cycleOf('w1'));
  });

  it.each([
    ['says-off', 1],
    ['silent', 61],
  ] as const)('is not fenced if its devices were %s for %d minutes before', async (mode, minutes) => {
    const { world, w1 } = await watched();
    for (const device of [w1.bmc, w1.pdu]) device.mode = mode;
    await run(world, minutes);
    w1.state = 'dead';
    await run(world, 1);
    expect([world.log, w1.refused]).toEqual([[], ['untrusted']]);
  });
});

it('fences all machines of a lost zone before it waits for any', async () => {
  const { world } = await watched({ workers: 6 });
  for (const name of ['cp1', 'w1', 'w4']) world.box(name).state = 'dead';
  await run(world, 1);
  expect(world.log.join()).toBe('cp1 off,cp1 taint,w1 off,w1 taint,w4 off,w4 taint');
});

it('fences a machine that is switched off while its node is Ready, and unfences it after a month', async () => {
  const { world, w1 } = await watched();
  Object.assign(w1, { state: 'off', offBy: 'button' });
  await world.checkDevices();
  await run(world, 30);
  expect(world.log).toEqual(['w1 taint']);
  world.pass(30 * DAY);
  w1.boot();
  await run(world, 1);
  expect(world.log).toEqual(['w1 taint', 'w1 unfence']);
});

it.each([
  ['ok', cycleOf('w1')],
  ['silent', []],
] as const)('has only the PDU for a machine that loses power with its BMC: %s', async (mode, log) => {
  const { world, w1 } = await watched();
  Object.assign(w1, { state: 'off', offBy: 'supply' });
  w1.pdu.mode = mode;
  await run(world, 3);
  expect(world.log).toEqual(log);
});

it.each(['site', 'devices'])('gives a machine its boot time, and no more, when its %s had no power', async (what) => {
  const { world, w1 } = await watched({ limits: LIMITS });
  if (what === 'site') for (const box of world.boxes) box.boot();
  else w1.devicesDownMs = world.nowMs;
  w1.state = 'dead';
  await run(world, 14);
  expect([world.log, w1.refused.at(-1)]).toEqual([[], 'booting']);
  await run(world, 4);
  expect(world.log).toEqual(cycleOf('w1'));
});

describe('a machine that answers', () => {
  it.each([
    [{ disk: 'hung' }, LIMITS, true],
    [{ state: 'no-kubelet', disk: 'hung' }, { notReadyMs: 5 * MINUTE }, true],
    [{ state: 'no-kubelet', disk: 'waiting' }, LIMITS, false],
    [{ state: 'no-kubelet', disk: 'hung' }, {}, false],
    [{ state: 'no-kubelet', disk: 'full' }, LIMITS, false],
    [{ state: 'no-kubelet', disk: 'slow' }, LIMITS, false],
  ])('with %o and the limits %o is restarted: %s', async (fault, limits, isRestarted) => {
    const { world, w1 } = await watched({ limits });
    Object.assign(w1, fault);
    await run(world, 10);
    expect(world.log).toEqual(isRestarted ? cycleOf('w1') : []);
  });

  it.each([
    ['hung', 1],
    ['frozen', 5],
  ] as const)('with a disk that is %s loses its power after %d minutes', async (disk, minutes) => {
    const { world, w1 } = await watched({ limits: { diskStalledMs: MINUTE, notReadyMs: MINUTE } });
    Object.assign(w1, { disk, isNotReady: true });
    await run(world, minutes - 1);
    expect(world.log).toEqual([]);
    await run(world, 1);
    expect(world.log).toEqual(['w1 off', 'w1 taint']);
  });

  it('is left alone while all disks hang, and when its own is the last to recover', async () => {
    const { world, w1 } = await watched({ limits: LIMITS });
    for (const box of world.boxes) box.disk = 'hung';
    await run(world, 10);
    for (const box of world.boxes) if (box !== w1) box.disk = 'ok';
    world.pass(40_000);
    await world.round();
    expect([world.log, w1.refused.at(-1)]).toEqual([[], 'shared-fault']);
  });
});

describe('a NotReady node whose machine runs', () => {
  async function failFor(minutes: number, fault: Partial<Box>) {
    const { world, w1 } = await watched({ limits: LIMITS });
    Object.assign(w1, fault);
    await run(world, minutes);
    return { world, w1 };
  }

  it('gets a clean reboot, at most three times within a day', async () => {
    const { world, w1 } = await failFor(0, {});
    for (let failure = 0; failure < 4; failure++) {
      w1.state = 'no-kubelet';
      await run(world, 30);
    }
    expect([world.log, w1.refused.at(-1)]).toEqual([Array(3).fill('w1 reboot'), 'gave-up']);
  });

  it('gets its boot time first', async () => {
    const { world, w1 } = await failFor(14, { isNotReady: true, uptimeMs: 0 });
    expect([world.log, w1.refused.at(-1)]).toEqual([[], 'booting']);
    await run(world, 1);
    expect(world.log).toEqual(['w1 reboot']);
  });

  it('is left alone while it is busy', async () => {
    const { world, w1 } = await failFor(120, { isNotReady: true, isBusy: true });
    expect([world.log, w1.refused.at(-1)]).toEqual([[], 'busy']);
  });

  it.each([{ isNotReady: true }, { state: 'no-kubelet' } as const])(
    'with %o and no login loses its power only after a further boot time',
    async (fault) => {
      const { world } = await failFor(19, { ...fault, acceptsLogins: false });
      expect(world.log).toEqual([]);
      await run(world, 1);
      expect(world.log).toEqual(['w1 off', 'w1 taint']);
    },
  );

  it.each(['boots', 'hangs', 'nothing'] as const)(
    'is fenced a boot time after a reboot that has not helped (%s), as one restart',
    async (onReboot) => {
      const { world, w1 } = await failFor(19, { isNotReady: true, onReboot });
      expect(world.log).toEqual(['w1 reboot']);
      await run(world, 1);
      expect([world.log, w1.progress?.attemptsMs.length]).toEqual([['w1 reboot', 'w1 off', 'w1 taint'], 1]);
    },
  );

  it('loses its power without that wait if its disk hangs during the reboot', async () => {
    const { world, w1 } = await failFor(5, { isNotReady: true, onReboot: 'nothing' });
    w1.disk = 'hung';
    await run(world, 1);
    expect(world.log).toEqual(['w1 reboot', 'w1 off', 'w1 taint']);
  });
});
