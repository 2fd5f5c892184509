// The guards that the phases of a plan bring with them: what each needs to read, and its own checks.

import { hasFailedRead, hasReadApi, type Observation, requireApi } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { checkAll } from '../../../core/obstacles.ts';
import { isUnread } from '../../../core/reading.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { type Phase, withObserved } from '../../plan/step.ts';
import { unplanned } from '../unplanned.ts';
import type { PlanScene } from './scene.ts';

/**
 * Refuses to mistake an unreadable cluster for a new one. An API that is down is allowed if `phases` do not need it:
 * the change may repair it. Throws API_UNREACHABLE, ETCD_UNAVAILABLE.
 */
export function refuseUnreadable(spec: ClusterSpec, observed: Observation, phases: readonly Phase[]): void {
  if (hasFailedRead(observed)) requireApi(observed, 'an API server is ready');
  const [gap] = unplanned(spec, observed, phases);
  if (gap === undefined) return;
  const isEtcd = hasReadApi(observed) && isUnread(observed.etcd);
  throw new QuorateError(
    isEtcd ? 'ETCD_UNAVAILABLE' : 'API_UNREACHABLE',
    `cannot plan "${gap.phase.title}": ${gap.why}`,
    {
      hint: 'find the cause: quorate diagnose; then run the same command again',
    },
  );
}

/** Throws the errors of all failed checks as one. */
export async function runPrechecks(ctx: Context, { tools, observed, plan, planned }: PlanScene): Promise<void> {
  const seenBy = (phase: Phase) => (plan.phases.includes(phase) ? observed : (plan.expected?.(observed) ?? observed));
  await checkAll(planned.map((one) => () => withObserved(one.phase, seenBy(one.phase))?.precheck(ctx, tools)));
}
