// Builds the plan of `up`. `plan`, `up --dry-run` and `doctor` ask here too, so they show what `up` runs.

import { findMove } from '../../cluster/view/moved-hosts.ts';
import type { Context } from '../../core/context.ts';
import { planRestore, type RestoreRequest } from '../addons/restore-objects.ts';
import { rebalanceOnRequest } from '../applications/rebalance-workloads.ts';
import { refuseLostQuorum } from '../engine/guards/lost-quorum.ts';
import { refuseUnreadableHostFiles } from '../files/host/permissions.ts';
import { MOVE_PHASES } from '../move/phases.ts';
import type { OpenCluster } from '../open/open-cluster.ts';
import type { FleetOptions } from '../open/open-fleet.ts';
import type { ChangePlan } from '../plan/change-plan.ts';
import type { Phase } from '../plan/step.ts';
import { UP_PHASES } from './phases.ts';
import { nodesWithUnbundledPlugins, withoutPluginSteps } from './unbundled-plugins.ts';

/** What `up` does only on request. */
export interface UpRequest {
  /** Manual edits of shipped objects to undo. */
  readonly restore?: RestoreRequest;
  /** Also spreads the workloads that this run has not crowded. */
  readonly rebalance?: boolean;
  /** Before all other phases. */
  readonly first?: readonly Phase[];
}

/** Hosts at new addresses come first, in a plan of their own: to other phases they would look broken. */
export const MOVE_PLAN: ChangePlan = {
  phases: MOVE_PHASES,
  mode: 'move',
  incomplete: 'add-ons, the addresses of Services and other changes are planned after the move',
};

/**
 * After a plan of mode `move`, observe the cluster and ask again. Throws HOST_SETTING_REFUSED, and like
 * refuseLostQuorum, planRestore and openBundle.
 */
export async function upPlan(
  ctx: Context,
  cluster: OpenCluster,
  { restore, rebalance, first = [], bundle }: UpRequest & Pick<FleetOptions, 'bundle'> = {},
): Promise<ChangePlan> {
  if (findMove(cluster.fleet.spec, cluster.observed) !== undefined) return MOVE_PLAN;
  await refuseLostQuorum(ctx, cluster, UP_PHASES.phases);
  refuseUnreadableHostFiles(cluster.fleet.spec, cluster.observed);
  const restoring = restore && (await planRestore(ctx, cluster, restore));
  const rest = withoutPluginSteps(UP_PHASES.rest, await nodesWithUnbundledPlugins(ctx, cluster, bundle));
  return {
    phases: [...first, ...UP_PHASES.phases, ...(restoring ? [restoring.first] : [])],
    expected: (seen) => (restoring ? restoring.expected(UP_PHASES.expected(seen)) : UP_PHASES.expected(seen)),
    rest: [...rest, ...(restoring ? [restoring.last] : []), ...(rebalance ? [rebalanceOnRequest] : [])],
  };
}
