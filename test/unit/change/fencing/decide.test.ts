import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { AFTER_MS, type Box, World } from './world.ts';

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;

const fail = (state: Box['state'], offBy?: Box['offBy']) => (_world: World, box: Box) => {
  if (box.state === 'up' || (box.state !== 'off' && offBy !== 'shutdown')) Object.assign(box, { state, offBy });
};
const HAPPENINGS: Readonly<Record<string, (world: World, box: Box) => unknown>> = {
  hangs: fail('dead'),
  'loses its kubelet': fail('no-kubelet'),
  'keeps only etcd': (world, box) => !box.isWorker && fail('only-etcd')(world, box),
  'is switched off': fail('off', 'button'),
  'is shut down': fail('off', 'shutdown'),
  recovers: (world, box) => (box.state === 'off' ? world.boot(box) : Object.assign(box, { state: 'up' })),
  'all recover': (world) => {
    Object.assign(world, { isOtherRun: false, isWatcherCutOff: false });
    for (const box of world.boxes) HAPPENINGS.recovers?.(world, box);
    world.pass(1_000);
  },
  'is cordoned or uncordoned': (_world, box) => Object.assign(box, { isCordoned: !box.isCordoned }),
  'loses or finds its device': (_world, box) => Object.assign(box, { isDeviceDown: !box.isDeviceDown }),
  'is fenced by hand': (_world, box) => {
    // A watcher cannot tell this from its own fence if it was killed in between.
    const by = box.progress?.step === undefined ? 'person' : 'watcher';
    if (box.state === 'off') box.fence ??= { by, boot: `boot-${box.reportedBoots}` };
  },
  'is unfenced by hand': (_world, box) => Object.assign(box, { fence: undefined }),
  'a run starts or ends': (world) => Object.assign(world, { isOtherRun: !world.isOtherRun }),
  'the watcher is cut off or not': (world) => Object.assign(world, { isWatcherCutOff: !world.isWatcherCutOff }),
};

const step = fc.record({
  what: fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom('hangs', 'all recover') },
    { weight: 2, arbitrary: fc.constantFrom(...Object.keys(HAPPENINGS)) },
  ),
  /** Often the same machine, so that it fails again and again. */
  index: fc.oneof(fc.nat(20), fc.constant(5)),
  ms: fc.constantFrom(1_000, 20_000, MINUTE, MINUTE, MINUTE, 20 * MINUTE),
  /** For each watcher: after how many steps it is killed. */
  watchers: fc.array(fc.constantFrom(9, 9, 9, 1, 2, 3, 4), { minLength: 1, maxLength: 2 }),
});

function largestZone(boxes: readonly Box[]): number {
  return Math.max(1, ...boxes.map(({ zone }) => boxes.filter((one) => zone && one.zone === zone).length));
}

/** The rules, as the truth has them. */
function brokenRules(world: World, effect: string, box: Box): readonly string[] {
  const lost = world.boxes.filter(world.isUnreachable);
  const workers = world.boxes.filter(({ isWorker }) => isWorker);
  const isFence = effect === 'off' || effect === 'taint';
  const isMoving = (other: Box) =>
    other.progress?.step !== undefined &&
    other.progress.restarts &&
    world.nowMs - Date.parse(other.progress.at) < 15 * MINUTE;
  const rules = {
    'without a quorum': !world.hasQuorum() || world.isWatcherCutOff,
    'during another run': world.isOtherRun,
    cordoned: box.isCordoned,
    'fenced by a person': box.fence?.by === 'person',
    'without its device': effect !== 'unfence' && box.isDeviceDown,
    'shut down': isFence && box.offBy === 'shutdown',
    'too soon': isFence && box.silentMs < AFTER_MS,
    'too many': isFence && lost.length > largestZone(world.boxes),
    'all workers': isFence && workers.length > 1 && workers.every(world.isUnreachable),
    'two at a time': isFence && world.boxes.some((other) => other !== box && isMoving(other)),
    twice: isFence && box.fence !== undefined,
    'alive, or a voter': effect === 'off' && box.state !== 'dead',
    'again and again': effect === 'off' && box.cuts.filter((ms) => world.nowMs - ms < DAY).length >= 3,
    'not off': effect === 'taint' && box.state !== 'off',
    'not fenced': effect === 'on' && box.fence === undefined,
    'not ours to start': effect === 'on' && box.offBy !== 'watcher' && box.progress?.step !== 'off',
    'same boot': effect === 'unfence' && box.fence?.boot === `boot-${box.boots}`,
  };
  return Object.entries(rules).flatMap(([rule, isBroken]) => (isBroken ? `${effect} ${box.name}: ${rule}` : []));
}

it('breaks no safety rule, whatever happens and wherever two watchers are killed', () => {
  const seen = new Set<string>();
  const shape = fc.tuple(fc.constantFrom(3, 5), fc.integer({ min: 1, max: 6 }), fc.constantFrom(0, 1, 2, 3, 3));
  const property = fc.property(shape, fc.array(step, { maxLength: 60, size: 'max' }), (sizes, steps) => {
    const world = new World(...sizes);
    world.before = (effect, box) => {
      seen.add(effect);
      expect(brokenRules(world, effect, box)).toEqual([]);
    };
    for (const { what, index, ms, watchers } of steps) {
      HAPPENINGS[what]?.(world, world.boxes[index % world.boxes.length] as Box);
      world.pass(ms);
      for (const killedAfter of watchers) world.round(killedAfter);
      for (const reason of world.boxes.flatMap(({ refused }) => refused)) seen.add(reason);
    }
  });
  fc.assert(property, { seed: 90, numRuns: 500 });
  // Otherwise the histories would prove little.
  expect([...seen].sort().join(' ')).toBe(
    'alive cordoned device fenced gave-up no-quorum not-back off on one-at-a-time other-run stopped taint too-many unfence voter',
  );
});

function run(world: World, rounds: number, killedAfter?: number): void {
  for (let round = 0; round < rounds; round++) {
    world.pass(MINUTE);
    world.round(killedAfter);
  }
}

describe('a machine that hangs', () => {
  it.each([1, 2, 3, 4, 5])('is cycled once if a watcher is killed after step %d', (killedAfter) => {
    for (const name of ['w1', 'cp1']) {
      const world = new World(3, 2, 3);
      world.box(name).state = 'dead';
      run(world, 1, killedAfter);
      run(world, 4);
      expect(world.log).toEqual(['off', 'taint', 'on', 'unfence'].map((effect) => `${name} ${effect}`));
    }
  });

  it('is left alone after its third restart, also on the next day', () => {
    const world = new World(3, 2, 3);
    for (let failure = 0; failure < 4; failure++) {
      world.box('w1').state = 'dead';
      run(world, 3);
    }
    world.pass(2 * DAY);
    run(world, 1);
    expect(world.box('w1').cuts).toHaveLength(3);
  });

  it('waits for the other machine of its zone', () => {
    const world = new World(3, 2, 3);
    for (const name of ['cp1', 'w1']) world.box(name).state = 'dead';
    run(world, 4);
    expect(world.log.join()).toBe('cp1 off,cp1 taint,cp1 on,cp1 unfence,w1 off,w1 taint,w1 on,w1 unfence');
  });
});

it('fences a machine that is found off, and unfences it when somebody has switched it on', () => {
  const world = new World(3, 2, 3);
  Object.assign(world.box('w1'), { state: 'off', offBy: 'button' });
  run(world, 30);
  expect(world.log).toEqual(['w1 taint']);
  world.boot(world.box('w1'));
  run(world, 1);
  expect(world.log).toEqual(['w1 taint', 'w1 unfence']);
});
