// The only way to change a cluster: one change at a time, written to a journal, and through the quorum gate.

import { join } from 'node:path';
import type { CheckedCondition } from '../../cluster/findings/condition.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { withLock } from '../../core/files/lock.ts';
import { runtimeDir } from '../../core/files/paths.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, publicUrl } from '../../spec/types.ts';
import { type RebalanceReport, rebalanceReportOf } from '../applications/rebalance.ts';
import { ensureReleaseKnown } from '../open/known-release.ts';
import { type OpenCluster, observeWithRetries, openCluster } from '../open/open-cluster.ts';
import type { DriverOptions } from '../open/open-fleet.ts';
import { type AffectedVolume, hasMoved, volumesIn } from '../plan/affected-volumes.ts';
import type { ChangePlan } from '../plan/change-plan.ts';
import { Evidence } from '../plan/irreversible.ts';
import { rulesOf } from '../plan/modes.ts';
import { recorded } from '../records/journal.ts';
import { RunDescription } from '../records/run-description.ts';
import type { ConfirmPlan } from './agreement.ts';
import type { ApplyResult } from './apply.ts';
import { type NotRun, stepsNotRun } from './not-run.ts';
import { asOperator, type OperatorSettings } from './operator.ts';
import { runPass } from './pass.ts';
import { type PlanReport, skippedMachines } from './plan.ts';
import type { Hold } from './saved/hold.ts';
import { settle } from './settle.ts';
import type { ToolboxOptions } from './toolbox.ts';

export interface ChangeOptions extends ToolboxOptions, DriverOptions {
  /** Called with the plan before any change; throws to decline. Not called for an empty plan. */
  readonly confirm?: ConfirmPlan;
  /** Decides further conditions for the report, once the cluster is healthy. */
  readonly lastCheck?: (ctx: Context, fleet: Fleet, observed: Observation) => Promise<readonly CheckedCondition[]>;
  /** The saved plan that the change must not go beyond. */
  readonly hold?: Hold;
}

export interface ChangeSettings extends ChangeOptions, Omit<OperatorSettings, 'description'> {
  /** A minor change may run concurrently with another change. */
  readonly isMinor?: boolean;
  /** The machines that it changes besides those of its steps. Other commands advise nothing about them meanwhile. */
  readonly changes?: readonly string[];
}

/** The operations that changeCluster gives to its `work` callback. */
export interface Change {
  readonly description: RunDescription;
  /**
   * Shows the plan, asks, and runs its steps as the only operator. If the plan has a `rest`, waits until the cluster is
   * healthy. An interrupted run continues with the same call. Throws LOCKED, ABORTED, WAIT_TIMED_OUT,
   * ETCD_QUORUM_AT_RISK, and what steps throw.
   */
  apply<T>(cluster: OpenCluster, plan: ChangePlan<T>): Promise<AppliedChange<T>>;
  /** Runs `act` without a plan, under the operator lock. Its context aborts if the lock is lost. Throws LOCKED. */
  alone<T>(cluster: OpenCluster, act: (ctx: Context) => Promise<T>): Promise<T>;
}

export interface AppliedChange<T> {
  readonly report: ChangeReport;
  /** What the steps returned. */
  readonly results: readonly T[];
}

/** As `-o json` prints it. */
export interface ChangeReport extends RebalanceReport {
  readonly cluster: string;
  readonly endpoint: string;
  /** How many steps ran. */
  readonly changes: number;
  readonly phases: ApplyResult['phases'];
  readonly conditions: readonly CheckedCondition[];
  /** Unreachable machines. */
  readonly skipped: PlanReport['skipped'];
  /** Confirmed steps that did not run. */
  readonly notRun?: readonly NotRun[];
  /** The volumes whose data the change has deleted or orphaned, or has found lost. */
  readonly volumes?: readonly AffectedVolume[];
  readonly durationMs: number;
}

/** Runs `work` with the lock of the cluster and a journal, and returns its result. Throws LOCKED. */
export async function changeCluster<T>(
  ctx: Context,
  spec: ClusterSpec,
  wanted: ChangeSettings,
  work: (change: Change) => Promise<T>,
): Promise<T> {
  const description = await RunDescription.of(ctx, wanted.verb, wanted.changes);
  const settings = { ...wanted, description };
  const change: Change = {
    description,
    apply: (cluster, plan) => apply(ctx, cluster, plan, settings),
    alone: (cluster, act) => asOperator(ctx, cluster, settings, undefined, act),
  };
  const run = () =>
    recorded(ctx, spec, settings.verb, async () => {
      await ensureReleaseKnown(ctx, spec, settings);
      return await work(change);
    });
  if (settings.isMinor) return run();
  const path = join(runtimeDir(), 'locks', `${spec.name}.lock`);
  return withLock(ctx, path, `cluster ${spec.name}`, () => description.onHost(spec, run), 'fail');
}

/** While the API is down, only the repairs can be planned. The rest is planned, and confirmed, after them. */
async function apply<T>(
  ctx: Context,
  cluster: OpenCluster,
  plan: ChangePlan<T>,
  settings: ChangeSettings & OperatorSettings,
): Promise<AppliedChange<T>> {
  const { spec, wipeForeign } = cluster.fleet;
  const start = Date.now();
  const evidence = new Evidence();
  const first = await runPass(ctx, cluster, plan, { ...settings, evidence });
  const passes = [first];
  let last = cluster;
  if (first.needsSecondPass) {
    const { readsApi, afterwards } = rulesOf(plan);
    const isConfirmed = !readsApi || first.agreed.incomplete === undefined;
    last = isConfirmed
      ? { ...cluster, observed: await observeWithRetries(ctx, cluster.fleet) }
      : await openCluster(ctx, spec, { ...settings, wipeForeign });
    const second = { phases: plan.rest ?? [], mode: afterwards };
    passes.push(await runPass(ctx, last, second, { ...settings, evidence, isConfirmed }));
  }
  const [phases, results] = [passes.flatMap((one) => one.phases), passes.flatMap((one) => one.results)];
  const health = plan.rest ? await settle(ctx, last, phases.length > 0, settings) : undefined;
  const more = health?.failed.length === 0 ? await settings.lastCheck?.(ctx, last.fleet, health.observed) : [];
  const { notRun, missed } = stepsNotRun(ctx, passes);
  // A machine may have stopped answering since the plan was made.
  const lost = health === undefined ? [] : skippedMachines(spec, health.observed);
  const skipped = [...(passes.at(-1)?.agreed.skipped ?? []), ...missed, ...lost];
  const steps = passes.flatMap(({ agreed }) => agreed.phases.flatMap((phase) => phase.steps));
  const volumes = volumesIn([...results.filter(hasMoved), ...steps, ...results]);
  const report = {
    cluster: spec.name,
    endpoint: publicUrl(spec.endpoint),
    changes: phases.reduce((sum, one) => sum + one.steps, 0),
    phases,
    conditions: [...(health?.conditions ?? []), ...(more ?? [])],
    skipped: skipped.filter((one) => skipped.find(({ name }) => name === one.name) === one),
    ...(notRun.length === 0 ? {} : { notRun }),
    ...(volumes.length === 0 ? {} : { volumes }),
    ...rebalanceReportOf(results),
    durationMs: Date.now() - start,
  };
  return { report, results: results as T[] };
}
