// The fence watcher, with the settings of `init`, meets devices that lie and die, and disks that hang or freeze.
import { expect } from 'vitest';
import { expectHealthy } from '../../../support/checks/health.ts';
import { CLUSTER_FILE, CONTROL_PLANES, quorate, WORKERS } from '../../../support/cli.ts';
import { breakLink } from '../../../support/faults/link-faults.ts';
import type { RackDevices } from '../../../support/fencing/rack-devices.ts';
import type { WatcherUnit } from '../../../support/hosts/management-host.ts';
import { rack } from '../../../support/hosts/site.ts';
import { kubectl } from '../../../support/kubectl.ts';
import { untilReadyOn } from '../../applications/postgres.ts';
import { readCover, untilCovered, withWatcher } from '../../fence-watcher.ts';
import { print, type Step, secondsSince } from '../../step.ts';
import { SHARED_DB, type SharedDatabase, withSharedDatabase } from '../shared-database.ts';

const CONFIRM = 'quorate node fence w1 --confirm w1';

const attempt = (...args: readonly string[]) => quorate([...args, '-f', CLUSTER_FILE]);

async function expectNothingFenced({ switched }: RackDevices, { lines }: WatcherUnit): Promise<void> {
  expect(switched).toEqual([]);
  expect(lines.filter((line) => / (FoundOff|PoweringOff|Fenced): /.test(line))).toEqual([]);
  expect(await kubectl(['get', 'nodes', '-o', 'jsonpath={..taints[*].key}'])).not.toContain('out-of-service');
}

async function untilWrittenOnW2({ client }: SharedDatabase, failedMs: number): Promise<void> {
  await untilReadyOn(SHARED_DB, ['w2']);
  await client.untilWritten();
  print(`PostgreSQL takes writes on w2 after ${secondsSince(failedMs)}`);
}

/** After a failure, so that the database can be removed. */
async function restartW1(error: unknown): Promise<never> {
  print(String(error));
  await rack.cutPower('w1');
  await rack.switchOn('w1');
  throw error;
}

export const lyingDevice: Step = {
  name: 'fence-lie',
  title: 'a worker whose device always says "off" is cut off: status had warned, and nothing is tainted',
  run: () =>
    withWatcher(WORKERS, { lying: 'w1' }, (watcher, devices) =>
      withSharedDatabase(async ({ places }) => {
        await untilCovered(watcher, ['w2'], 1);
        expect((await attempt('status')).stdout).toContain('not covered: w1');
        const mend = await breakLink(rack, 'w1', 'cut-off');
        try {
          await watcher.logs(/w1 FenceRefused: .* is not used, because it has reported "off"/);
          await watcher.until('w1 needs a person', async () => (await readCover())?.unfenceable.join() === 'w1');
          const [diagnosis, byHand] = await Promise.all([attempt('diagnose'), attempt('node', 'fence', 'w1', '--yes')]);
          expect(diagnosis.stdout).toContain(CONFIRM);
          expect(byHand.stderr).toContain(CONFIRM);
          await expectNothingFenced(devices, watcher);
          expect(await places()).toEqual(['w1']);
        } finally {
          await mend();
        }
      }),
    ),
};

export const secondDevice: Step = {
  name: 'fence-pdu',
  title: 'a worker loses power with its BMC: the PDU fences it, although the watcher is killed half-way',
  run: () =>
    withWatcher(['w1'], { hasPdu: true }, (watcher, devices) =>
      withSharedDatabase(async (database) => {
        await untilCovered(watcher, ['w1']);
        const failedMs = Date.now();
        await devices.tripPowerSupply('w1');
        await watcher.logs(/w1 Fenced: /).catch(restartW1);
        await watcher.kill();
        await untilWrittenOnW2(database, failedMs);
        await watcher.logs(/w1 Unfenced: /);
        expect(devices.switched).toEqual(['w1 off by PDU', 'w1 on by PDU']);
        expect(await database.places()).toEqual(['w1', 'w2']);
      }),
    ),
};

export const hungDisk: Step = {
  name: 'fence-disk',
  title: "a worker's disk hangs: PostgreSQL takes writes elsewhere, and nobody types a command",
  run: () =>
    withWatcher(['w1'], {}, (watcher, devices) =>
      withSharedDatabase(async (database) => {
        await untilCovered(watcher, ['w1']);
        await rack.disk('w1').hang();
        const failedMs = Date.now();
        await watcher.logs(/w1 Fenced: /).catch(restartW1);
        await untilWrittenOnW2(database, failedMs);
        await watcher.logs(/w1 Unfenced: /);
        expect(watcher.lines.join('\n')).toMatch(/w1 PoweringOff: the disk of .* hangs/);
        expect(devices.switched).toEqual(['w1 off by BMC', 'w1 on by BMC']);
        expect(await database.places()).toEqual(['w1', 'w2']);
      }),
    ),
};

const ALL = [...CONTROL_PLANES, ...WORKERS];

export const allDisksHang: Step = {
  name: 'fence-all-disks',
  title: 'all disks are frozen for longer than a snapshot takes, and one recovers late: nothing is switched',
  isOutage: true,
  run: ({ api }) =>
    withWatcher(ALL, {}, async (watcher, devices) => {
      const pass = (ms: number, startMs = Date.now()) => watcher.until('time passes', () => Date.now() >= startMs + ms);
      const resume = (names: readonly string[]) => Promise.allSettled(names.map((name) => rack.disk(name).resume()));
      await untilCovered(watcher, ALL);
      try {
        for (const name of ALL) await rack.disk(name).freeze();
        await pass(330_000);
        await resume(ALL.filter((name) => name !== 'w1'));
        await pass(15_000);
      } finally {
        await resume(ALL);
      }
      await api.untilWritten();
      await expectHealthy();
      await untilCovered(watcher, ALL);
      await expectNothingFenced(devices, watcher);
    }),
};
