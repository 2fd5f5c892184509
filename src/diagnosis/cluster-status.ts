// The status of a cluster with its findings, for `quorate status` and the dashboard. Pure.

import type { CheckedCondition } from '../cluster/findings/condition.ts';
import type { PublishedSituation } from '../cluster/findings/views.ts';
import { type StatusReport, statusFacts } from '../cluster/status/status.ts';
import type { ClusterSpec } from '../spec/types.ts';
import type { Gathered } from './gathered.ts';
import { judgeCluster, mayFindMore, openConditions } from './judge.ts';
import { headroomOf } from './reports/headroom.ts';
import type { Headroom } from './reports/types.ts';

export interface JudgedStatus extends StatusReport {
  /** Most severe first; empty if the cluster is healthy. */
  readonly situations: readonly PublishedSituation[];
  /** `quorate diagnose` reads logs and host settings too, and may find the cause. */
  readonly mayFindMore?: true;
  /** If no health condition fails: those that could not be decided. */
  readonly undecided?: readonly CheckedCondition[];
  readonly headroom?: Headroom;
}

export function judgedStatus(spec: ClusterSpec, gathered: Gathered): JudgedStatus {
  const { observed, reports } = gathered;
  const judgement = judgeCluster(spec, gathered);
  const { situations, conditions, notes, run } = judgement;
  const { failed: warnings, undecided } = openConditions(conditions);
  return {
    ...statusFacts(spec, observed),
    ...(run && { run }),
    headroom: reports && headroomOf(spec, observed, reports),
    situations,
    warnings,
    notes,
    ...(mayFindMore(judgement) && { mayFindMore: true }),
    ...(undecided.length > 0 && { undecided }),
  };
}
