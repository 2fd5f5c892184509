// The production guide's cluster, built by the last release one minor version back, grows and goes through the rest.
import { rm } from 'node:fs/promises';
import { loadSpec } from '../../src/spec/load.ts';
import { CLUSTER_FILE, PREVIOUS_MINOR } from '../support/cli.ts';
import { installQuorate } from '../support/hosts/site.ts';
import { checkOutRelease, LAST_RELEASE } from '../support/release.ts';
import { expectOnlyWatchdog } from './alerts.ts';
import { PRODUCTION } from './production.ts';
import { type Fixture, runSteps } from './run-steps.ts';
import { bgp } from './steps/bgp.ts';
import { certificates } from './steps/certificates.ts';
import { endpoint, monitoring, takeover } from './steps/changes.ts';
import { rebootRepair } from './steps/maintenance.ts';
import { addWorkers, machines, quorum, removeWorker } from './steps/membership.ts';
import { betweenStages, firstStage, lastStage, minorRollback, workerBack } from './steps/stages.ts';

const YEARS: Fixture = {
  ...PRODUCTION,
  describe: (document) => document.setIn(['spec', 'kubernetesVersion'], PREVIOUS_MINOR),
  beforeBuild: async () => {
    const checkout = await checkOutRelease(LAST_RELEASE);
    await installQuorate(checkout).finally(() => rm(checkout, { recursive: true }));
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
