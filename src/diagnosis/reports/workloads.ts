// Whether a fault of the cluster keeps a user's pod, claim or Service waiting. Pure.

import { type CheckedCondition, checked, failed, NOT_CHECKED, ok, unknown } from '../../cluster/findings/condition.ts';
import type { Evidence } from '../evidence.ts';
import { complaintFindings } from './complaints.ts';

export const WORKLOADS = {
  id: 'workloads',
  title: 'nothing of the cluster keeps a pod, claim or Service waiting',
} as const;

export function workloadsServed({ reports, probes }: Evidence): CheckedCondition {
  if (reports === undefined) return checked(WORKLOADS, unknown(NOT_CHECKED));
  const all = [...complaintFindings(reports), ...(reports.claims ?? []), ...(probes?.volumes ?? [])];
  const titles = all.flatMap(({ fails, title }) => (fails === WORKLOADS.id ? title : []));
  if (titles.length > 0) return checked(WORKLOADS, failed(titles.join('; ')));
  const { whyIncomplete } = reports;
  return checked(
    WORKLOADS,
    whyIncomplete ? unknown(`cannot check: ${whyIncomplete}`) : ok('by events and Pending pods'),
  );
}
