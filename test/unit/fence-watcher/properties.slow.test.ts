import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { AFTER_MS, BOOT_MS, type Box, type Device, type Effect, LIMITS, MINUTE, World } from './world.ts';

const DAY = 24 * 60 * MINUTE;
type Happening = (world: World, box: Box) => unknown;

const fail =
  (state: Box['state'], offBy?: Box['offBy']): Happening =>
  (_world, box) => {
    if (box.state === 'up' || (box.state !== 'off' && offBy !== 'shutdown')) Object.assign(box, { state, offBy });
  };
const recover: Happening = (_world, box) =>
  box.state === 'off' ? box.boot() : Object.assign(box, { state: 'up', disk: 'ok' });
const setDisk =
  (disk: Box['disk']): Happening =>
  (_world, box) =>
    Object.assign(box, { disk });
const setDevice =
  (id: 'bmc' | 'pdu', mode: Device['mode']): Happening =>
  async (world, box) => {
    // No check can catch a lie that begins with the outage.
    if (mode === 'says-off' && (box.state !== 'up' || box.isUnreachable || box.fence)) return;
    box[id].mode = mode;
    await world.checkDevices();
  };

const FAILURES: Readonly<Record<string, Happening>> = {
  hangs: fail('dead'),
  'is switched off': fail('off', 'button'),
  'loses power with its BMC': fail('off', 'supply'),
  'loses its kubelet': fail('no-kubelet'),
  'has a hung disk': setDisk('hung'),
};
const MODES = ['ok', 'silent', 'stuck', 'says-off', 'says-on'] as const;
const HAPPENINGS: Readonly<Record<string, Happening>> = {
  ...FAILURES,
  ...Object.fromEntries(MODES.map((mode) => [`its BMC is ${mode}`, setDevice('bmc', mode)])),
  ...Object.fromEntries(MODES.map((mode) => [`its PDU is ${mode}`, setDevice('pdu', mode)])),
  'keeps only etcd': (world, box) => !box.isWorker && fail('only-etcd')(world, box),
  'is shut down': fail('off', 'shutdown'),
  'has a full disk': setDisk('full'),
  'has a slow disk': setDisk('slow'),
  'all disks hang': (world) => world.boxes.map((box) => setDisk('hung')(world, box)),
  recovers: recover,
  'all recover': (world) => {
    Object.assign(world, { isOtherRun: false, isWatcherCutOff: false });
    for (const box of world.boxes) if (!box.isCordoned) recover(world, box);
  },
  'goes into repair': (_world, box) => Object.assign(box, { isCordoned: true, state: 'off', offBy: 'button' }),
  'is cordoned or uncordoned': (_world, box) => Object.assign(box, { isCordoned: !box.isCordoned }),
  'is fenced by hand': (_world, box) => {
    // A watcher cannot tell this from its own fence if it was killed in between.
    const by = (box.progress?.phase ?? 'finished') === 'finished' ? 'person' : 'watcher';
    if (box.state === 'off') box.fence ??= { by, boot: box.reportedBoots };
  },
  'is unfenced by hand': (_world, box) => Object.assign(box, { fence: undefined }),
  'a run starts or ends': (world) => Object.assign(world, { isOtherRun: !world.isOtherRun }),
  'the watcher is cut off or not': (world) => Object.assign(world, { isWatcherCutOff: !world.isWatcherCutOff }),
};

/** Often the same machine, so that it fails again and again. */
const machine = fc.oneof(fc.nat(20), fc.constant(5));
const step = fc.record({
  what: fc.oneof(fc.constantFrom('hangs', 'all recover'), fc.constantFrom(...Object.keys(HAPPENINGS))),
  index: machine,
  ms: fc.constantFrom(1_000, 20_000, MINUTE, MINUTE, MINUTE, 20 * MINUTE),
  /** For each watcher: after how many steps it is killed. */
  watchers: fc.array(fc.constantFrom(99, 99, 99, 1, 2, 3, 4), { minLength: 1, maxLength: 2 }),
});
const history = fc.record({
  sizes: fc.tuple(fc.constantFrom(3, 5), fc.integer({ min: 1, max: 6 }), fc.constantFrom(0, 1, 2, 3, 3)),
  hasLimits: fc.boolean(),
  steps: fc.array(step, { maxLength: 60, size: 'max' }),
  last: fc.record({ what: fc.constantFrom(...Object.keys(FAILURES)), index: machine }),
});

const isInRepair = ({ isCordoned, fence, offBy }: Box) => isCordoned || fence !== undefined || offBy === 'shutdown';
const hasHungDisk = ({ disk, answers }: Box) => answers && disk === 'hung';

function cannotWork({ limits }: World, box: Box): boolean {
  const isExcused = box.answers && (box.disk === 'full' || box.disk === 'slow');
  return (
    limits === LIMITS && (box.stalledMs >= LIMITS.diskStalledMs || (box.silentMs >= LIMITS.notReadyMs && !isExcused))
  );
}

/** The rules, as the truth has them. */
function brokenRules(world: World, effect: Effect, box: Box): readonly string[] {
  const { boxes, nowMs } = world;
  const inService = boxes.filter((one) => !isInRepair(one));
  const lost = inService.filter(({ isUnreachable }) => isUnreachable);
  const workers = boxes.filter(({ isWorker }) => isWorker);
  const largestZone = Math.max(1, ...boxes.map(({ zone }) => boxes.filter((one) => zone && one.zone === zone).length));
  const planes = boxes.length - workers.length;
  const isFence = effect === 'off' || effect === 'taint';
  const isDisruption = effect === 'off' || effect === 'reboot';
  const stopsRunning = isDisruption && (box.answers || box.votes);
  const isRestarting = ({ fence, isCordoned, progress }: Box) =>
    fence && !isCordoned && progress?.phase === 'awaiting-boot' && nowMs - Date.parse(progress.at) < BOOT_MS;
  const rules = {
    'without a quorum': effect !== 'taint' && (!world.hasQuorum() || world.isWatcherCutOff),
    'costs the quorum': isDisruption && boxes.filter((one) => one !== box && one.votes).length * 2 <= planes,
    'during another run': world.isOtherRun,
    cordoned: box.isCordoned,
    'fenced by a person': box.fence?.by === 'person',
    'shut down': isFence && box.offBy === 'shutdown',
    'too soon': isFence && box.silentMs < AFTER_MS && !cannotWork(world, box),
    'too many': isFence && lost.length > largestZone,
    'all workers': isFence && workers.length > 1 && workers.every((one) => lost.includes(one)),
    'two zones at a time': isFence && boxes.some((one) => (!one.zone || one.zone !== box.zone) && isRestarting(one)),
    twice: isFence && box.fence !== undefined,
    'it works': stopsRunning && !cannotWork(world, box),
    'no clean reboot first': effect === 'off' && box.answers && box.disk === 'ok' && box.reboot === undefined,
    'a shared fault': stopsRunning && inService.some((one) => one !== box && (hasHungDisk(one) || one.isUnreachable)),
    'again and again': effect === 'off' && [...box.restarts.values()].filter((ms) => nowMs - ms < DAY).length >= 3,
    'not off': effect === 'taint' && box.state !== 'off',
    'not fenced': effect === 'on' && box.fence === undefined,
    'not ours to start': effect === 'on' && box.offBy !== 'watcher' && box.progress?.phase !== 'powered-off',
    'same boot': effect === 'unfence' && box.fence?.boot === box.boots,
  };
  return Object.entries(rules).flatMap(([rule, isBroken]) => (isBroken ? `${effect} ${box.name}: ${rule}` : []));
}

/** While it is the only machine that has failed without an explanation. */
function canBeFenced(world: World, box: Box): boolean {
  const isUsable = (device: Device) =>
    device.mode === 'ok' && box.responds(device) && world.nowMs - box.silentMs - device.checkedMs < 30 * MINUTE;
  const isDue = box.state === 'dead' || box.state === 'off' || cannotWork(world, box);
  const cuts = world.log.filter((line) => line === `${box.name} off` || line === `${box.name} reboot`).length;
  const mayTry = (box.progress?.failuresMs?.length ?? 0) < 5;
  return (
    isDue && mayTry && !isInRepair(box) && Math.max(cuts, box.restarts.size) < 3 && [box.bmc, box.pdu].some(isUsable)
  );
}

async function watch(world: World, ms: number, watchers: readonly number[]): Promise<void> {
  world.pass(ms);
  await world.checkDevices();
  for (const killedAfter of watchers) await world.round(killedAfter);
}

/** Everything else recovers, except for workers in repair. Returns whether the watcher has fenced the machine. */
async function failAlone(world: World, box: Box, failure: string): Promise<boolean> {
  Object.assign(world, { isOtherRun: false, isWatcherCutOff: false });
  for (const other of world.boxes) if (other !== box && !(other.isWorker && isInRepair(other))) recover(world, other);
  if (box.state === 'up') FAILURES[failure]?.(world, box);
  const start = world.log.length;
  for (let round = 0; round < 8; round++) await watch(world, 6 * MINUTE, [99]);
  return world.log.includes(`${box.name} taint`, start);
}

it('breaks no safety rule whatever happens, and in the end fences each node that it safely can', async () => {
  const seen = new Set<string>();
  const property = fc.property(history, async ({ sizes, hasLimits, steps, last }) => {
    const world = new World(...sizes);
    const boxAt = (index: number) => world.boxes[index % world.boxes.length] as Box;
    const broken: string[] = [];
    if (hasLimits) world.limits = LIMITS;
    world.before = (effect, box) => {
      seen.add(effect);
      broken.push(...brokenRules(world, effect, box));
    };
    await world.checkDevices();
    for (const { what, index, ms, watchers } of steps) {
      await HAPPENINGS[what]?.(world, boxAt(index));
      await watch(world, ms, watchers);
      for (const reason of world.boxes.flatMap(({ refused }) => refused)) seen.add(reason);
    }
    const box = boxAt(last.index);
    if (await failAlone(world, box, last.what))
      seen.add(world.boxes.some((one) => one.isCordoned && one.isUnreachable) ? 'beside-a-repair' : 'alone');
    else if (canBeFenced(world, box)) broken.push(`${box.name} is not fenced: ${box.refused.at(-1)}`);
    expect(broken).toEqual([]);
  });
  await fc.assert(property, { seed: 90, numRuns: 300 });
  // Otherwise the histories would prove little.
  expect([...seen].sort().join(' ')).toBe(
    'alive alone attempts beside-a-repair booting cordoned device failed fenced gave-up no-quorum not-back off on one-at-a-time other-run reboot shared-fault stopped taint too-many unfence untrusted voter',
  );
});
