// What else is in the way of a change that a guard has refused.
import { hasReadApi, type Observation } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import type { QuorateError } from '../../../core/errors.ts';
import { collectObstacles } from '../../../core/obstacles.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import { refuseEndpointChange } from '../../endpoint/guard.ts';
import { isPhaseDue, type Phase, withObserved } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { refuseForeignMachines } from './hosts.ts';

/** Changes nothing. Throws only ABORTED. */
export async function laterObstacles(
  ctx: Context,
  tools: Toolbox,
  observed: Observation,
  phases: readonly Phase[],
): Promise<readonly QuorateError[]> {
  const { spec } = tools.fleet;
  const foreign = await collectObstacles([() => refuseForeignMachines(spec, observed)]);
  if (foreign.length > 0 || !hasReadApi(observed) || observed.kube === undefined) return [];
  const due = phases.filter((phase) => phase.precheck && !phase.isRepeat && isPhaseDue(phase, spec, false));
  const checks = due.flatMap((phase) => {
    const ready = withObserved(phase, observed);
    let hasWork = true;
    const plan = () => {
      hasWork = ready?.plan(spec).length !== 0;
    };
    return [plan, () => hasWork && ready?.precheck(ctx, tools)];
  });
  const found = await collectObstacles([() => refuseEndpointChange(spec, observed), ...checks]).catch(() => []);
  throwIfAborted(ctx);
  // Other failures may only follow from the refused edit.
  return found.filter(({ family }) => family === 'precondition');
}
