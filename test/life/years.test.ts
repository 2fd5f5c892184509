// The production guide's cluster, built by the last release one minor version back, grows and goes through the rest.
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Document, parse } from 'yaml';
import { loadSpec } from '../../src/spec/load.ts';
import { isMap } from '../../src/spec/yaml/values.ts';
import { CLUSTER_FILE, PREVIOUS_MINOR } from '../support/cli.ts';
import { installQuorate } from '../support/hosts/site.ts';
import { checkOutRelease, LAST_RELEASE, runRelease } from '../support/release.ts';
import { expectOnlyWatchdog } from './alerts.ts';
import { PRODUCTION } from './production.ts';
import { type Fixture, runSteps } from './run-steps.ts';
import { editFile } from './step.ts';
import { bgp } from './steps/bgp.ts';
import { certificates } from './steps/certificates.ts';
import { endpoint, monitoring, takeover } from './steps/changes.ts';
import { rebootRepair } from './steps/maintenance.ts';
import { addWorkers, machines, quorum, removeWorker } from './steps/membership.ts';
import { betweenStages, firstStage, lastStage, minorRollback, workerBack } from './steps/stages.ts';

function fillIn(document: Document, path: readonly string[], value: unknown): void {
  if (!document.hasIn(path)) document.setIn(path, value);
  else if (isMap(value)) for (const [field, inner] of Object.entries(value)) fillIn(document, [...path, field], inner);
}

/** The release's `init` writes settings that are defaults now. */
async function useRelease(checkout: string): Promise<void> {
  const file = join(checkout, 'cluster.yaml');
  await runRelease(checkout, ['init', '--driver', 'ssh', '--workers', '0', '--cni', 'cilium', '-f', file]);
  const { spec } = parse(await readFile(file, 'utf8')) as { spec: unknown };
  await editFile((document) => fillIn(document, ['spec'], spec));
  await installQuorate(checkout);
}

const YEARS: Fixture = {
  ...PRODUCTION,
  describe: (document) => document.setIn(['spec', 'kubernetesVersion'], PREVIOUS_MINOR),
  beforeBuild: async () => {
    const checkout = await checkOutRelease(LAST_RELEASE);
    await useRelease(checkout).finally(() => rm(checkout, { recursive: true }));
  },
  afterStep: (position) => ({
    ...PRODUCTION.afterStep(position),
    'with monitoring, no alert pages anybody': async () => {
      if ((await loadSpec(CLUSTER_FILE)).spec.monitoring.enabled)
        await expectOnlyWatchdog({ hasHadFaults: true, isAtRest: false });
    },
  }),
};

runSteps('life/years', YEARS, [
  ...[takeover, addWorkers, minorRollback, firstStage, betweenStages, workerBack, lastStage],
  ...[removeWorker, rebootRepair, bgp, endpoint, monitoring, certificates, quorum, machines],
]);
