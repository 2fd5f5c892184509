// Whether a fault of the cluster keeps a user's pod, claim or Service waiting. Pure.

import {
  type CheckedCondition,
  checked,
  failed,
  NOT_CHECKED,
  notApplicable,
  ok,
  unknown,
} from '../../cluster/findings/condition.ts';
import { CURRENT_STATE_CONDITIONS } from '../../cluster/health/health.ts';
import type { Gathered } from '../gathered.ts';
import { complaintFindings } from './complaints.ts';

export const WORKLOADS = {
  id: 'workloads',
  title: 'nothing of the cluster keeps a pod, claim or Service waiting',
} as const;

/** `others`: the conditions before it. */
export function workloadsServed(
  { reports, probes }: Gathered,
  others: readonly CheckedCondition[] = [],
): CheckedCondition {
  if (reports === undefined) return checked(WORKLOADS, unknown(NOT_CHECKED));
  const all = [...complaintFindings(reports), ...(reports.claims ?? []), ...(probes?.volumes ?? [])];
  const titles = all.flatMap(({ fails, title }) => (fails === WORKLOADS.id ? title : []));
  if (titles.length > 0) return checked(WORKLOADS, failed(titles.join('; ')));
  // A full pool or a dead node keeps workloads waiting too, and has its own condition.
  if (others.some(({ id, state }) => state === 'failed' && CURRENT_STATE_CONDITIONS.some((one) => one.id === id)))
    return checked(WORKLOADS, notApplicable('the failures above may keep some waiting'));
  const { whyIncomplete } = reports;
  return checked(
    WORKLOADS,
    whyIncomplete ? unknown(`cannot check: ${whyIncomplete}`) : ok('by events and Pending pods'),
  );
}
