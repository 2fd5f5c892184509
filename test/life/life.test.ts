// One cluster from `init`, on hosts over SSH, through its years, while clients write to the API and to PostgreSQL.
// FROM=NAME starts at that step, and ONLY="NAME..." runs only those. Both build a cluster first.
import { afterAll, it } from 'vitest';
import { onCluster, PREVIOUS_PATCH, VERSION } from '../support/cli.ts';
import { closeSite, openSite } from '../support/site.ts';
import { expectOnlyWatchdog } from './alerts.ts';
import { ApiClient } from './api-client.ts';
import { DatabaseClient, deployApplications } from './applications.ts';
import { chooseSteps, editFile, expectSound, type Step } from './step.ts';
import { apiRepair } from './steps/api-repair.ts';
import { certificates } from './steps/certificates.ts';
import { drain, reboot, setting, upgrade } from './steps/changes.ts';
import { allDisksHang, hungDisk, lyingDevice, secondDevice } from './steps/fencing.ts';
import { halfDead } from './steps/half-dead.ts';
import { quorum, restore, twoZones, zone } from './steps/losses.ts';
import { machines, replace, worker } from './steps/machines.ts';
import { moveHost, moveSite, restoreElsewhere, swapped } from './steps/move.ts';
import { nodeRepair } from './steps/node-repair.ts';
import { peers } from './steps/peers.ts';
import { forbiddenEdit, repair } from './steps/repairs.ts';
import { poweroff, shutdown } from './steps/shutdown.ts';

/** Together these would double the test's time. */
const byName = (...some: readonly Step[]): readonly Step[] => some.map((step) => ({ ...step, isByName: true }));

const STEPS: readonly Step[] = [
  drain,
  setting,
  machines,
  worker,
  replace,
  certificates,
  reboot,
  upgrade,
  repair,
  ...byName(peers, nodeRepair, apiRepair, ...halfDead),
  forbiddenEdit,
  zone,
  twoZones,
  quorum,
  restore,
  hungDisk,
  ...byName(lyingDevice, secondDevice, allDisksHang),
  shutdown,
  ...byName(poweroff, swapped, moveHost),
  // Earlier steps expect the hosts in their first subnet.
  moveSite,
  ...byName(restoreElsewhere),
];
const steps = chooseSteps(STEPS, process.env);

const api = new ApiClient();
let database: DatabaseClient;

afterAll(async () => {
  await api.stop();
  await database?.stop();
  await closeSite();
});

it('build: up creates the cluster, which runs a database and two more pods', async () => {
  const version = steps.includes(upgrade) ? PREVIOUS_PATCH : VERSION;
  await editFile((document) => document.setIn(['spec', 'kubernetesVersion'], version));
  await openSite({ bare: ['cp1', 'w1'] });
  await onCluster('doctor');
  await onCluster('up', '--yes');
  database = new DatabaseClient(await deployApplications());
  await expectSound();
  await database.expectNothingLost();
  await expectOnlyWatchdog({ hasHadFaults: false, isAtRest: true });
});

for (const step of steps) it(`${step.name}: ${step.title}`, () => take(step));

async function take({ name, run, isOutage = false }: Step): Promise<void> {
  await api.start(name);
  await run({ api, database });
  await expectSound();
  await api.expectNothingLost({ mayFail: isOutage });
  await database.expectNothingLost();
  await expectOnlyWatchdog({ hasHadFaults: true, isAtRest: name === steps.at(-1)?.name });
}
