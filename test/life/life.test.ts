// One cluster from `init` through its years, while a client writes to the API and another to PostgreSQL.
// FROM=NAME starts at that step, and ONLY="NAME..." runs only those. Both build a cluster first.
import { afterAll, it } from 'vitest';
import { CLUSTER, CLUSTER_FILE, json, mustRun, PREVIOUS_PATCH, VERSION } from '../support/cli.ts';
import { expectHealthy } from '../support/health.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { ApiClient } from './api-client.ts';
import { DatabaseClient, deployApplications } from './applications.ts';
import { chooseSteps, editFile, type Step } from './step.ts';
import { certificates } from './steps/certificates.ts';
import { drain, reboot, setting, upgrade } from './steps/changes.ts';
import { quorum, restore, twoZones, zone } from './steps/losses.ts';
import { machines, replace } from './steps/machines.ts';
import { forbiddenEdit, repair } from './steps/repairs.ts';

const steps = chooseSteps(
  [
    ...[drain, setting, machines, replace, certificates, reboot, upgrade],
    ...[repair, forbiddenEdit, zone, twoZones, quorum, restore],
  ],
  process.env,
);

const api = new ApiClient();
let database: DatabaseClient;
let remove: (() => Promise<void>) | undefined;

afterAll(async () => {
  await api.stop();
  await database?.stop();
  await remove?.();
});

async function expectSound(): Promise<void> {
  await expectHealthy();
  const { phases } = await json<{ phases: readonly { steps: readonly { title: string }[] }[] }>('plan');
  const planned = phases.flatMap((phase) => phase.steps.map(({ title }) => title));
  if (planned.length > 0) throw new Error(`the plan is not empty:\n${planned.join('\n')}`);
}

it('build: up creates the cluster, which runs a database and two more pods', async () => {
  const version = steps.includes(upgrade) ? PREVIOUS_PATCH : VERSION;
  await editFile((document) => document.setIn(['spec', 'kubernetesVersion'], version));
  if (process.env.QUORATE_TEST_KEEP === undefined) await mustRun(['down', '--yes', '-f', CLUSTER_FILE]);
  remove = await buildForSuite(CLUSTER, CLUSTER_FILE);
  database = new DatabaseClient(await deployApplications());
  await expectSound();
  await database.expectNothingLost();
});

for (const step of steps) it(`${step.name}: ${step.title}`, () => take(step));

async function take({ name, run, isOutage = false }: Step): Promise<void> {
  await api.start(name);
  await run({ api, database });
  await expectSound();
  await api.expectNothingLost({ mayFail: isOutage });
  await database.expectNothingLost();
}
