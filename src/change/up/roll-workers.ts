import { rollSteps } from '../lifecycle/roll.ts';
import { ownBackend } from '../own/backend.ts';
import type { Phase } from '../plan/step.ts';

/** After the control plane, because no kubelet may be newer than an API server. */
export const rollWorkers: Phase = {
  id: 'roll-workers',
  title: 'Change the workers in batches',
  needs: 'api',
  needsRunningCluster: true,
  plan: (spec, observed) => rollSteps(spec, observed, ownBackend, 'worker'),
};
