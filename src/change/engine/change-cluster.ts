// The only way to change a cluster: one change at a time, written to a journal, and through the quorum gate.

import { join } from 'node:path';
import { architecturesOf } from '../../artifacts/architectures.ts';
import { refuseBadBundle } from '../../artifacts/bundle/open.ts';
import { refuseSplit } from '../../cluster/etcd/split.ts';
import type { CheckedCondition } from '../../cluster/findings/condition.ts';
import { type ObserveOptions, observe } from '../../cluster/observe/observe.ts';
import { hasFailedRead, hasReadApi, type Observation, requireApi } from '../../cluster/observed.ts';
import { interruptedRunOf } from '../../cluster/view/run.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { withLock } from '../../core/files/lock.ts';
import { runtimeDir } from '../../core/files/paths.ts';
import { checkAll, throwObstacles } from '../../core/obstacles.ts';
import { isPresent, isUnread } from '../../core/reading.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, publicUrl } from '../../spec/types.ts';
import { type RebalanceReport, rebalanceReportOf } from '../applications/rebalance.ts';
import { reportingCordons } from '../lifecycle/failed-drain.ts';
import { syncMachines } from '../machine/sync-machines.ts';
import { refuseHarmfulDefaults } from '../open/defaults/obstacles.ts';
import { ensureReleaseKnown } from '../open/known-release.ts';
import { type OpenCluster, observeWithRetries, openCluster } from '../open/open-cluster.ts';
import type { DriverOptions } from '../open/open-fleet.ts';
import { type AffectedVolume, hasMoved, volumesIn } from '../plan/affected-volumes.ts';
import { Evidence } from '../plan/irreversible.ts';
import { rulesOf } from '../plan/modes.ts';
import { type Phase, withObserved } from '../plan/step.ts';
import { parseHistory, readHistory, refuseOlderQuorate, withHistory } from '../records/history.ts';
import { recorded } from '../records/journal.ts';
import { withOperatorLock } from '../records/operator-lock.ts';
import { RunDescription } from '../records/run-description.ts';
import { requireBundledPackages } from '../software/packages.ts';
import { withLeftCopies } from '../software/staging.ts';
import { courierOf } from '../software/transfer/courier.ts';
import { type Agreement, agreeTo, type ConfirmPlan, hasMore } from './agreement.ts';
import { type ApplyResult, applyPhases } from './apply.ts';
import { refuseCordoned, refuseFailoverRisk, refuseQuorumRisk, requirePodAdmission } from './gate.ts';
import { refuseOtherCluster } from './guards/adopted.ts';
import { refuseUnfinishedRecovery } from './guards/guard.ts';
import { laterObstacles } from './guards/later-obstacles.ts';
import { refuseVersionJumps } from './guards/versions.ts';
import { type NotRun, type Pass, stepsNotRun } from './not-run.ts';
import {
  describePlan,
  explainPlan,
  makePlan,
  type PlannedPhase,
  type PlanOutline,
  type PlanReport,
  skippedMachines,
  unplanned,
} from './plan.ts';
import { scopeOf } from './run-scope.ts';
import type { Hold } from './saved/hold.ts';
import { settle } from './settle.ts';
import { createToolbox, type ToolboxOptions } from './toolbox.ts';

export interface ChangeOptions extends ToolboxOptions, DriverOptions {
  /** Called with the plan before any change; throws to decline. Not called for an empty plan. */
  readonly confirm?: ConfirmPlan;
  /** Decides further conditions for the report, once the cluster is healthy. */
  readonly lastCheck?: (ctx: Context, fleet: Fleet, observed: Observation) => Promise<readonly CheckedCondition[]>;
  /** The saved plan that the change must not go beyond. */
  readonly hold?: Hold;
}

export interface ChangeSettings extends ChangeOptions {
  /** The command, for locks and journal: `etcd defrag`. */
  readonly verb: string;
  /** A minor change may run concurrently with another change. */
  readonly isMinor?: boolean;
  /** It removes the cluster, or quorate from it, so the cluster's history does not get it. */
  readonly isLast?: boolean;
  /** For the cluster's history, if there is no plan. */
  readonly what?: string;
  /** The machines that it changes besides those of its steps. Other commands advise nothing about them meanwhile. */
  readonly changes?: readonly string[];
}

type RunSettings = ChangeSettings & { readonly description: RunDescription };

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

export interface ChangePlan<T = unknown> extends PlanOutline<T> {
  /** The cluster as it will be after `phases`; the plan of `rest` is made from it. */
  readonly expected?: (observed: Observation) => Observation;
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

/** Skips the API, because an API server that is down takes half a minute to time out. */
export const MACHINES_ONLY: ObserveOptions = { parts: [] };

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

/** Under the operator lock, and in the cluster's history. */
function asOperator<T>(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  { verb, isLast, what, description }: RunSettings,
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

/** While the API is down, only the repairs can be planned. The rest is planned, and confirmed, after them. */
async function apply<T>(
  ctx: Context,
  cluster: OpenCluster,
  plan: ChangePlan<T>,
  settings: RunSettings,
): Promise<AppliedChange<T>> {
  const { spec, wipeForeign } = cluster.fleet;
  const start = Date.now();
  const evidence = new Evidence();
  const first = await applyOnce(ctx, cluster, plan, { ...settings, evidence });
  const passes = [first];
  let last = cluster;
  if (first.isUnfinished) {
    const { readsApi, afterwards } = rulesOf(plan);
    const isConfirmed = !readsApi || first.agreed.incomplete === undefined;
    last = isConfirmed
      ? { ...cluster, observed: await observeWithRetries(ctx, cluster.fleet) }
      : await openCluster(ctx, spec, { ...settings, wipeForeign });
    const second = { phases: plan.rest ?? [], mode: afterwards };
    passes.push(await applyOnce(ctx, last, second, { ...settings, evidence, isConfirmed }));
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
    changes: passes.reduce((sum, one) => sum + one.steps, 0),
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

async function applyOnce(
  ctx: Context,
  cluster: OpenCluster,
  plan: ChangePlan,
  settings: RunSettings & Agreement,
): Promise<Pass> {
  const { fleet, observed } = cluster;
  if (rulesOf(plan).readsApi) refuseUnreadable(fleet.spec, observed, plan);
  const planned = await planOrRefuse(ctx, cluster, plan, settings);
  await refuseEarly(ctx, cluster, plan, planned);
  await runPrechecks(ctx, cluster, plan, planned, settings);
  const explained = await explainPlan(ctx, fleet, planned);
  await settings.hold?.checkPlan(ctx, cluster, explained);
  const agreed = describePlan(cluster, plan, explained);
  if (agreed.changes > 0) {
    await refuseBadBundle(ctx, settings.bundle, architecturesOf(observed.machines));
    await requireBundledPackages(ctx, settings.bundle, fleet.spec, observed);
    await agreeTo(agreed, observed, settings);
  }
  if (agreed.changes > 0 || agreed.incomplete !== undefined) return run(ctx, cluster, plan, agreed, settings);
  // Nothing is left of an interrupted run but its lock.
  if (interruptedRunOf(observed)) await withOperatorLock(ctx, fleet, observed, settings.description, async () => {});
  return { agreed, steps: 0, phases: [], results: [], ran: new Set(), missed: new Map(), isUnfinished: false };
}

export function planOf(
  spec: ClusterSpec,
  observed: Observation,
  { phases, expected, rest = [] }: ChangePlan,
): readonly PlannedPhase[] {
  return [...makePlan(spec, observed, phases), ...makePlan(spec, expected?.(observed) ?? observed, rest, phases)];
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

/**
 * Refuses to mistake an unreadable cluster for a new one. An API that is down is allowed: the change may repair it.
 * Throws QUORUM_RECOVERY_UNFINISHED, ETCD_SPLIT, API_UNREACHABLE.
 */
function refuseUnreadable(spec: ClusterSpec, observed: Observation, { phases }: ChangePlan): void {
  refuseUnfinishedRecovery(observed);
  refuseSplit(observed);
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

/** Fails before the first step if the quorum gate would refuse a step in the middle of the run. */
async function refuseEarly(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  { phases, mode }: ChangePlan,
  planned: readonly PlannedPhase[],
): Promise<void> {
  const first = planned.filter(({ phase }) => phases.includes(phase)).flatMap(({ steps }) => steps);
  refuseQuorumRisk(fleet.spec, observed, first);
  if (!rulesOf({ mode }).readsApi) return;
  // These phases repair firewalls and load balancers before they disrupt anything.
  if (!phases.some(({ startsApi }) => startsApi)) await refuseFailoverRisk(ctx, fleet, observed, first);
  const all = planned.flatMap(({ steps }) => steps);
  refuseCordoned(fleet.spec, observed, all);
  await requirePodAdmission(ctx, fleet, observed, all);
}

/** True for the phases of `up`, which write whole configurations and end a stage that they do not know. */
function convergesAll(phases: readonly Phase[] = []): boolean {
  return phases.some(({ startsApi }) => startsApi);
}

/** The read-only checks that need queries. Throws FOREIGN_MACHINE, and what the phases' checks throw. */
export async function runPrechecks(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  { phases, rest, expected, mode }: ChangePlan,
  planned: readonly PlannedPhase[],
  options: ToolboxOptions,
): Promise<void> {
  const tools = createToolbox(fleet, options);
  const { readsApi, checksVersions } = rulesOf({ mode });
  if (readsApi) await refuseOtherCluster(ctx, tools, observed);
  if ((checksVersions || (readsApi && convergesAll(rest))) && planned.length > 0) {
    if (isPresent(observed.kube)) await refuseVersionJumps(fleet.spec, await tools.kube(ctx));
    else refuseOlderQuorate(parseHistory(observed.stored?.runs));
  }
  if (fleet.spec.changedDefaults !== undefined)
    await refuseHarmfulDefaults({ ctx, fleet, observed, kube: await tools.kube(ctx), bundle: options.bundle });
  const seenBy = (phase: Phase) => (phases.includes(phase) ? observed : (expected?.(observed) ?? observed));
  await checkAll(planned.map((one) => () => withObserved(one.phase, seenBy(one.phase))?.precheck(ctx, tools)));
}

/** Observes again under the operator lock, and asks for confirmation again if the plan has grown. */
function run(
  ctx: Context,
  { fleet, observed: seen }: OpenCluster,
  plan: ChangePlan,
  agreed: PlanReport,
  settings: RunSettings & Agreement,
): Promise<Pass> {
  const { readsApi } = rulesOf(plan);
  return asOperator(ctx, { fleet, observed: seen }, settings, agreed, async (alone) => {
    const observed = await (readsApi ? observeWithRetries(alone, fleet) : observe(alone, fleet, MACHINES_ONLY));
    if (readsApi) refuseUnreadable(fleet.spec, observed, plan);
    const { phases, rest = [] } = plan;
    const unconfirmed = readsApi ? unplanned(fleet.spec, seen, rest).map(({ phase }) => phase) : [];
    const planned = planOf(fleet.spec, observed, plan).filter(({ phase }) => !unconfirmed.includes(phase));
    let confirmed = agreed;
    const { evidence, hold } = settings;
    await hold?.checkPlan(alone, { fleet, observed }, await explainPlan(alone, fleet, planned));
    const tools = createToolbox(fleet, settings, plan.mode, evidence);
    const steps = planned.flatMap((one) => one.steps);
    const effects = (await Promise.all(steps.map((step) => step.irreversible?.(alone, tools, false) ?? []))).flat();
    if (hasMore(planned, agreed) || !evidence.covers(effects)) {
      ctx.emit('note', { text: 'the cluster has changed since the plan was made' });
      const explained = await explainPlan(ctx, fleet, planned);
      confirmed = { ...describePlan({ fleet, observed }, plan, explained), incomplete: agreed.incomplete };
      await agreeTo(confirmed, observed, settings);
    }
    await evidence.obtain(alone, effects);
    const earlier = readsApi ? seen : observed;
    // Any quorate may bring the API back, which has the history.
    const refuseOlder = async () => refuseOlderQuorate(await readHistory(await tools.kube(alone)));
    const beforeRest = plan.mode === 'recovery' && convergesAll(rest) ? refuseOlder : undefined;
    const applied = await reportingCordons(tools.run, () =>
      applyPhases(alone, tools, observed, phases, {
        rest,
        unconfirmed,
        earlier,
        beforeRest,
        beforeSteps: (phase, steps, now) => hold?.checkPhase(alone, { fleet, observed: now }, { phase, steps }),
      }),
    );
    await courierOf(fleet).clear(alone, withLeftCopies(observed));
    return { ...applied, agreed: confirmed };
  });
}
