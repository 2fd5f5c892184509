import { recordBeforeChange } from '../../node/cluster-record.ts';
import type { Phase } from '../plan/step.ts';
import { isSameRecord, recordStep } from '../records/cluster-record.ts';

/** Records machines that are about to join, so an interrupted run leaves none untracked. */
export const announceChange: Phase = {
  id: 'announce-change',
  title: 'Record the planned change',
  needsRunningCluster: true,
  needs: 'api',
  plan: (spec, observed) => {
    const before = observed.kube?.record;
    if (before === undefined) return [];
    const wanted = recordBeforeChange(spec, before, observed.leaving, observed.takenAtMs);
    return isSameRecord(wanted, before) ? [] : [recordStep(wanted, 'machines or versions will change')];
  },
};
