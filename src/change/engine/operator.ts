// Work on a cluster as its only operator.

import type { Context } from '../../core/context.ts';
import { isPresent } from '../../core/reading.ts';
import { syncMachines } from '../machine/sync-machines.ts';
import type { OpenCluster } from '../open/open-cluster.ts';
import { withHistory } from '../records/history.ts';
import { withOperatorLock } from '../records/operator-lock.ts';
import type { RunDescription } from '../records/run-description.ts';
import type { PlanReport } from './plan.ts';
import { scopeOf } from './run-scope.ts';

export interface OperatorSettings {
  /** The command, for locks and journal: `etcd defrag`. */
  readonly verb: string;
  /** It removes the cluster, or quorate from it, so the cluster's history does not get it. */
  readonly isLast?: boolean;
  /** For the cluster's history, if there is no plan. */
  readonly what?: string;
  readonly description: RunDescription;
}

/** Under the operator lock, and in the cluster's history. */
export function asOperator<T>(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  { verb, isLast, what, description }: OperatorSettings,
  plan: PlanReport | undefined,
  act: (ctx: Context) => Promise<T>,
): Promise<T> {
  const run = {
    verb,
    what: plan?.phases.map(({ title }) => title).join('; ') ?? what,
    hasApi: isPresent(observed.kube),
  };
  const actAndSync = async (alone: Context): Promise<T> => {
    const result = await act(alone);
    // For work without steps, and for steps that change several machines.
    await syncMachines(alone, fleet, observed);
    return result;
  };
  description.widen(scopeOf(fleet, observed, verb, plan));
  return withOperatorLock(ctx, fleet, observed, description, (alone) =>
    isLast ? actAndSync(alone) : withHistory(alone, fleet, run, () => actAndSync(alone)),
  );
}
