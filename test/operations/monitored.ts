// What runs on the cluster with flannel, two workers and monitoring.

import { expectOnlyWatchdog } from '../life/alerts.ts';
import { deployApplications } from '../life/applications/postgres.ts';
import type { Fixture } from '../life/run-steps.ts';

export const MONITORED: Fixture = {
  bare: ['cp1', 'w1'],
  deploy: deployApplications,
  whenHealthy: {},
  afterStep: ({ isFirst, isLast }) => ({
    'no alert pages anybody': () => expectOnlyWatchdog({ hasHadFaults: !isFirst, isAtRest: isFirst || isLast }),
  }),
};
