// One pass of a change: make the plan, have it confirmed, and run it under the operator lock.

import { type ObserveOptions, observe } from '../../cluster/observe/observe.ts';
import { interruptedRunOf } from '../../cluster/view/run.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { throwObstacles } from '../../core/obstacles.ts';
import { reportingCordons } from '../lifecycle/failed-drain.ts';
import { type OpenCluster, observeWithRetries } from '../open/open-cluster.ts';
import type { ChangePlan } from '../plan/change-plan.ts';
import { rulesOf } from '../plan/modes.ts';
import type { Phase } from '../plan/step.ts';
import { withOperatorLock } from '../records/operator-lock.ts';
import { withLeftCopies } from '../software/staging.ts';
import { courierOf } from '../software/transfer/courier.ts';
import { type Agreement, agreeTo, hasMore } from './agreement.ts';
import { type ApplyResult, PhaseRunner } from './apply.ts';
import { checkGuards, queryGuards } from './guards/guard.ts';
import { laterObstacles } from './guards/later-obstacles.ts';
import type { PlanScene } from './guards/scene.ts';
import { asOperator, type OperatorSettings } from './operator.ts';
import { describePlan, explainPlan, type PlannedPhase, type PlanReport, planOf } from './plan.ts';
import { apiRepairPlan, repairApi } from './repair-api.ts';
import type { Hold } from './saved/hold.ts';
import { createToolbox, type ToolboxOptions } from './toolbox.ts';
import { unplanned } from './unplanned.ts';

/** One confirmed plan, and what came of it. */
export interface Pass extends ApplyResult {
  readonly agreed: PlanReport;
  /** The cluster could not be read for the whole plan. Now it can, and `rest` needs a pass of its own. */
  readonly needsSecondPass: boolean;
}

type PassSettings = OperatorSettings & Agreement & ToolboxOptions & { readonly hold?: Hold };

/** Skips the API, because an API server that is down takes half a minute to time out. */
export const MACHINES_ONLY: ObserveOptions = { parts: [] };

export async function runPass(
  ctx: Context,
  cluster: OpenCluster,
  plan: ChangePlan,
  settings: PassSettings,
): Promise<Pass> {
  const { fleet, observed } = cluster;
  guardObservation(cluster, plan);
  const planned = await planOrRefuse(ctx, cluster, plan, settings);
  const scene = { tools: createToolbox(fleet, settings), observed, plan, planned };
  await queryGuards(ctx, 'forecast', scene);
  await queryGuards(ctx, 'planned', scene);
  const explained = await explainPlan(ctx, fleet, planned);
  await settings.hold?.checkPlan(ctx, cluster, explained);
  const agreed = describePlan(cluster, plan, explained);
  if (agreed.changes > 0) {
    await queryGuards(ctx, 'confirming', scene);
    await agreeTo(agreed, observed, settings);
  }
  if (agreed.changes > 0 || agreed.incomplete !== undefined)
    return asOperator(ctx, cluster, settings, agreed, (alone) => runLocked(alone, cluster, plan, agreed, settings));
  // Nothing is left of an interrupted run but its lock.
  if (interruptedRunOf(observed)) await withOperatorLock(ctx, fleet, observed, settings.description, async () => {});
  return { agreed, phases: [], results: [], ran: new Set(), missed: new Map(), needsSecondPass: false };
}

function guardObservation({ fleet: { spec }, observed }: OpenCluster, { phases, mode = 'normal' }: ChangePlan): void {
  if (rulesOf({ mode }).readsApi) checkGuards('observed', { spec, observed, phases, mode });
}

/** planOf. If cluster.yaml needs an edit, the error also has the obstacles that the next run would meet. */
export async function planOrRefuse(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  plan: ChangePlan,
  options: ToolboxOptions,
): Promise<readonly PlannedPhase[]> {
  try {
    return planOf(fleet.spec, observed, plan);
  } catch (error) {
    if (hasCode(error, 'IMMUTABLE_CHANGE', 'KUBEADM_UNFIT') && rulesOf(plan).readsApi) {
      const later = plan.expected?.(observed) ?? observed;
      throwObstacles([error, ...(await laterObstacles(ctx, createToolbox(fleet, options), later, plan.rest ?? []))]);
    }
    throw error;
  }
}

/** Observes again, and asks for confirmation again if the plan has grown. `seen`: what `agreed` was made from. */
async function runLocked(
  ctx: Context,
  { fleet, observed: seen }: OpenCluster,
  plan: ChangePlan,
  agreed: PlanReport,
  settings: PassSettings,
): Promise<Pass> {
  const { readsApi } = rulesOf(plan);
  const { phases, rest = [] } = plan;
  const { evidence, hold } = settings;
  const observed = await (readsApi ? observeWithRetries(ctx, fleet) : observe(ctx, fleet, MACHINES_ONLY));
  const cluster = { fleet, observed };
  guardObservation(cluster, plan);
  const unconfirmed = readsApi ? unplanned(fleet.spec, seen, rest).map(({ phase }) => phase) : [];
  const planned = planOf(fleet.spec, observed, plan).filter(({ phase }) => !unconfirmed.includes(phase));
  await hold?.checkPlan(ctx, cluster, await explainPlan(ctx, fleet, planned));
  const tools = createToolbox(fleet, settings, plan.mode, evidence);
  const steps = planned.flatMap((one) => one.steps);
  const effects = (await Promise.all(steps.map((step) => step.irreversible?.(ctx, tools, false) ?? []))).flat();
  let confirmed = agreed;
  if (hasMore(planned, agreed) || !evidence.covers(effects)) {
    ctx.emit('note', { text: 'the cluster has changed since the plan was made' });
    const explained = await explainPlan(ctx, fleet, planned);
    confirmed = { ...describePlan(cluster, plan, explained), incomplete: agreed.incomplete };
    await agreeTo(confirmed, observed, settings);
  }
  await evidence.obtain(ctx, effects);
  const runner = new PhaseRunner(tools, observed, [...phases, ...rest], {
    earlier: readsApi ? seen : observed,
    beforeSteps: (phase, due, now) => hold?.checkPhase(ctx, { fleet, observed: now }, { phase, steps: due }),
  });
  const isDone = await reportingCordons(tools.run, () =>
    runPhases(ctx, runner, { tools, observed, plan, planned }, unconfirmed),
  );
  await courierOf(fleet).clear(ctx, withLeftCopies(observed));
  return { ...runner.result, agreed: confirmed, needsSecondPass: !isDone };
}

/**
 * Returns false if it has stopped in the plan's `rest`: after a repair of the API, or before a phase that the user has
 * not seen. `unconfirmed`: the phases that could not be planned for the confirmation.
 */
export async function runPhases(
  ctx: Context,
  runner: PhaseRunner,
  scene: PlanScene,
  unconfirmed: readonly Phase[],
): Promise<boolean> {
  const { phases, rest = [] } = scene.plan;
  await runner.converge(ctx, phases);
  await queryGuards(ctx, 'beforeRest', scene);
  const repairs = await apiRepairPlan(ctx, runner, rest);
  if (repairs.length > 0) {
    await repairApi(ctx, runner, repairs);
    return false;
  }
  const end = rest.findIndex((phase) => unconfirmed.includes(phase));
  await runner.converge(ctx, end < 0 ? rest : rest.slice(0, end));
  if (end >= 0) await runner.observer.awaitApi(ctx);
  return end < 0;
}
