// Every other drill that fires an alert.
import { beforeAll } from 'vitest';
import { useSharedCluster } from '../../support/checks/health.ts';
import { mustRun } from '../../support/cli.ts';
import { COMMON_DRILLS, itFiresAlerts } from '../../support/faults/firing-drills.ts';
import { variant } from '../../support/variant.ts';

useSharedCluster();

const file = await variant((document) => document.setIn(['spec', 'monitoring'], { enabled: true }));
beforeAll(async () => void (await mustRun(['up', '--yes', '-f', file])));

itFiresAlerts(
  () => file,
  (drill) => !COMMON_DRILLS.includes(drill),
);
