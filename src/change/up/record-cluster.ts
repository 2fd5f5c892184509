import type { Phase } from '../plan/step.ts';
import { recordSteps } from '../records/cluster-record.ts';

/** Ends a change of an adopted cluster. finishChange does this for a cluster that quorate built. */
export const recordCluster: Phase = {
  id: 'record-cluster',
  title: 'Record the cluster',
  needs: 'api',
  plan: (spec, observed) => recordSteps(spec, observed, observed.kube?.record),
};
