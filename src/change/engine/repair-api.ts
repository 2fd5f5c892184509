// The plan that brings a dead API back. It ends as soon as the API responds, and the other phases are then planned.

import { hasReadApi, type Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { API_SERVER_MANIFEST } from '../../node/paths.ts';
import { needsApi, type Phase } from '../plan/step.ts';
import type { PhaseRunner } from './apply.ts';

/** The phases that need no API, up to the last one that can start it. Empty if the API is not down. */
export async function apiRepairPlan(
  ctx: Context,
  runner: PhaseRunner,
  phases: readonly Phase[],
): Promise<readonly Phase[]> {
  const due = runner.due(phases);
  const repairs = due.slice(0, due.findLastIndex(({ startsApi }) => startsApi) + 1).filter((one) => !needsApi(one));
  if (repairs.length === 0) return [];
  const { observer } = runner;
  await observer.refresh(ctx, 'all');
  return observer.isDown && !hasReadApi(observer.observed) ? repairs : [];
}

/** Throws WAIT_TIMED_OUT if the API stays down, and what steps throw. */
export async function repairApi(ctx: Context, runner: PhaseRunner, repairs: readonly Phase[]): Promise<void> {
  const { observer } = runner;
  let hasJustStarted = false;
  for (const phase of repairs) {
    if (phase.needs === 'best-effort') {
      await observer.refresh(ctx, 'all');
      // To this phase, a control plane that is still starting would seem broken.
      if (hasJustStarted && isBooting(observer.observed) && runner.plan(phase).length > 0) {
        hasJustStarted = false;
        await observer.awaitStart(ctx);
      }
      // With a working API, this phase must not run before those that the repair has left out.
      if (!observer.isDown) break;
    }
    const hasRun = await runner.apply(ctx, phase);
    if (hasRun && phase.startsApi) hasJustStarted = true;
  }
  await observer.awaitApi(ctx);
}

function isBooting(observed: Observation): boolean {
  const hasManifest = Object.values(observed.machines).some(({ facts }) => facts?.files[API_SERVER_MANIFEST]);
  return !hasReadApi(observed) && hasManifest;
}
