// All hosts lose their power, and their unsynced data: at a random moment of four commands, and right after each.
// SEED=7 chooses other moments.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { SaveReport } from '../../src/backup/save-backup.ts';
import { silentContext } from '../../src/core/context.ts';
import { Random } from '../helpers/drills/random.ts';
import { ApiClient } from '../life/api-client.ts';
import { DatabaseClient, deployDatabase } from '../life/applications/postgres.ts';
import { expectSound, print, secondsSince } from '../life/step.ts';
import { changedLeaves, leaves } from '../life/steps/certificates.ts';
import { lastRun } from '../support/checks/journal.ts';
import { runningVersions } from '../support/checks/upgrade.ts';
import { CLUSTER_FILE, CONTROL_PLANES, json, onCluster, VERSION } from '../support/cli.ts';
import { type Place, startUntil } from '../support/faults/interrupt.ts';
import { closeSite, openSite, powerCycleWorkstation, rack } from '../support/hosts/site.ts';
import { DEADLINE_MS } from '../support/wait.ts';
import { pullFreshImage } from './fresh-image.ts';

const SEED = Number(process.env.SEED || 1);
if (!Number.isInteger(SEED)) throw new Error('SEED takes a whole number: make test-power SEED=7');
const HOSTS = [...CONTROL_PLANES, 'w1'];
/** The hosts lack these, so that quorate has to install them. */
const PACKAGES = ['haproxy', 'keepalived', 'conntrack'];
/** Prints half-installed packages, and programs in images that have lost their content. */
const FIND_DAMAGE = `dpkg --audit
find /var/lib/containerd/*.overlayfs/snapshots -type f -perm -u+x -empty -path '*bin/*'`;

const random = new Random(SEED);
const api = new ApiClient();
let database: DatabaseClient | undefined;

beforeAll(() => openSite({ bare: HOSTS, withoutPackages: PACKAGES }));
afterAll(async () => {
  await api.stop();
  await database?.stop();
  await closeSite();
});

async function cutPower({ withWorkstation }: { readonly withWorkstation: boolean }): Promise<void> {
  await Promise.all([rack.cutPower(...HOSTS), withWorkstation && powerCycleWorkstation()]);
  const bootMs = Date.now();
  await rack.switchOn(...HOSTS);
  // The first `up` may not have started an API server yet.
  if (database === undefined) return;
  await api.untilWritten();
  print(`the API takes writes ${secondsSince(bootMs)} after the power returned`);
}

/** Cuts the power during a command, and runs the command again. */
async function cutDuring(args: readonly string[], place: Place): Promise<void> {
  const [delayMs, withWorkstation] = [random.whole(0, 1_000), random.chance(0.5)];
  const { run, isAtPlace, stepsInProgress } = await startUntil([...args, '-f', CLUSTER_FILE], place);
  if (!isAtPlace) expect.fail(`the command ended before ${JSON.stringify(place)}:\n${(await run).all.slice(-4_000)}`);
  await sleep(delayMs);
  const steps = [...stepsInProgress].join(', ') || args.join(' ');
  print(`cut ${withWorkstation ? 'with' : 'without'} the workstation, during: ${steps}`);
  await cutPower({ withWorkstation });
  const { exitCode, signal } = await run;
  print(`the interrupted command ended with ${exitCode ?? signal}`);
  // A command that has reported success must need no second run.
  if (exitCode !== 0) await onCluster(...args);
}

async function expectNothingLost(): Promise<void> {
  await expectSound();
  for (const name of HOSTS) {
    const damage = await rack
      .console(name)
      .exec(silentContext(), ['sh', '-ec', FIND_DAMAGE], { timeoutMs: DEADLINE_MS });
    expect(damage.stdout, name).toBe('');
  }
  if (database === undefined) return;
  await api.expectNothingLost({ mayFail: true });
  await database.expectNothingLost();
}

describe(`seed ${SEED}`, () => {
  it('up: continues after a cut, and its cluster survives the next cut', async () => {
    await cutDuring(['up', '--yes'], { phase: 'prepare-machines', steps: random.whole(0, 24) });
    await cutPower({ withWorkstation: true });
    await expectNothingLost();
    expect(await lastRun()).toMatchObject({ verb: 'up', outcome: 'ok' });
    database = new DatabaseClient(await deployDatabase('w1'));
    await database.untilWritten();
  });

  it('backup save: works after a cut, which leaves no damaged backup or image', async () => {
    await api.start('backup');
    const expectImageIntact = await pullFreshImage('w1');
    await cutDuring(['backup', 'save'], { isInRun: true, commands: random.whole(1, 4) });
    await onCluster('backup', 'verify', '--all');
    await expectImageIntact();
    await expectNothingLost();
  });

  it("backup save: the backup survives a cut, and the workstation's key decrypts it", async () => {
    await api.start('saved');
    const { archive } = await json<SaveReport>('backup', 'save');
    await cutPower({ withWorkstation: true });
    await onCluster('backup', 'verify', archive);
    await expectNothingLost();
  });

  it('certs renew: continues after a cut, and its certificates survive the next cut', async () => {
    await api.start('renew');
    const before = await leaves();
    const place = { phase: 'renew-certificates', steps: random.whole(0, 2), commands: random.whole(0, 4) };
    await cutDuring(['certs', 'renew', '--yes'], place);
    await cutPower({ withWorkstation: true });
    await expectNothingLost();
    expect(changedLeaves(before, await leaves())).toEqual([...before.keys()]);
  });

  it('upgrade: continues after a cut, and its version survives the next cut', async () => {
    await api.start('upgrade');
    const place = { phase: 'roll-control-planes', steps: random.whole(1, 3), commands: random.whole(0, 40) };
    await cutDuring(['upgrade', '--to', VERSION, '--yes'], place);
    await cutPower({ withWorkstation: true });
    await expectNothingLost();
    expect(await runningVersions()).toEqual([VERSION]);
  });
});
