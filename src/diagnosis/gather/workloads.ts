// The condition `workloads` alone, for the end of `up`.

import type { CheckedCondition } from '../../cluster/findings/condition.ts';
import { finishedInspection } from '../../cluster/observe/inspect-cluster.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { workloadsServed } from '../reports/workloads.ts';
import { readReports } from './reports.ts';

/** Throws only ABORTED. */
export async function checkWorkloads(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
): Promise<readonly CheckedCondition[]> {
  return [workloadsServed({ observed, reports: await readReports(ctx, fleet, finishedInspection(observed), false) })];
}
