// What runs on the cluster with flannel, two workers and monitoring.

import { expectOnlyWatchdog } from '../alerts.ts';
import { deployApplications } from '../applications/postgres.ts';
import type { Fixture } from '../run-steps.ts';

export const MONITORED: Fixture = {
  bare: ['cp1', 'w1'],
  deploy: deployApplications,
  whenHealthy: {},
  afterStep: ({ isFirst, isLast }) => ({
    'no alert pages anybody': () => expectOnlyWatchdog({ hasHadFaults: !isFirst, isAtRest: isFirst || isLast }),
  }),
};
