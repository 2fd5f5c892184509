// Makes and shows the plan of `up`.

import { describePlan } from '../../change/engine/change-cluster.ts';
import type { PlanReport } from '../../change/engine/plan.ts';
import { ensureReleaseKnown } from '../../change/open/known-release.ts';
import { openCluster } from '../../change/open/open-cluster.ts';
import type { FleetOptions } from '../../change/open/open-fleet.ts';
import { nodesWithUnbundledPlugins, unbundledPluginNotes } from '../../change/up/unbundled-plugins.ts';
import { type UpRequest, upPlan } from '../../change/up/up-plan.ts';
import { editNotes } from '../../cluster/addons/edits/notes.ts';
import { warnOfCas } from '../../cluster/certificates/notes.ts';
import { type Note, noteOf } from '../../cluster/findings/views.ts';
import { diagnosisFor } from '../../cluster/health/diagnosis.ts';
import { inspectCluster } from '../../cluster/observe/inspect-cluster.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { inspectionRequests, type MachineResult, machineProblems } from '../../doctor/machines/index.ts';
import { probeMachines } from '../../doctor/machines/probes.ts';
import { checkPlan, refusePlan } from '../../doctor/obstacles.ts';
import { QUICK_DISK_TEST_MS } from '../../doctor/preflight.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Result, Session } from '../command.ts';
import { renderPlan } from '../screens/plan-screen.ts';

export interface CheckedPlan extends PlanReport {
  /** failed: `up` refuses to start. warning: `up` works, but the user should know a consequence. */
  readonly checks: readonly MachineResult[];
  /** Choices that cluster.yaml leaves open, and edited objects. */
  readonly notes: readonly Note[];
}

type PlanOptions = FleetOptions & UpRequest;

/** Compares the cluster with its specification. Writes nothing but a scratch file that measures the disks of etcd. */
export async function plan(ctx: Context, spec: ClusterSpec, options: PlanOptions = {}): Promise<CheckedPlan> {
  await ensureReleaseKnown(ctx, spec, options);
  const inspections = inspectionRequests(spec, { onlyNew: false, diskMs: QUICK_DISK_TEST_MS });
  const { fleet, observed } = await openCluster(ctx, spec, { takesNewDefaults: true, ...options }, inspections);
  const [question, inspected, phases] = await Promise.all([
    probeMachines(ctx, { fleet, observed }),
    inspectCluster(ctx, fleet, observed, options.restore ? [] : ['edits']),
    upPlan(ctx, { fleet, observed }, options),
  ]);
  const checks = machineProblems(question);
  warnOfCas(ctx, spec, observed);
  const { planned, refusals } = await checkPlan(ctx, { fleet, observed }, options, phases);
  refusePlan(ctx, question, checks, refusals);
  const report = await describePlan(ctx, { fleet, observed }, phases, planned);
  const unbundled = unbundledPluginNotes(await nodesWithUnbundledPlugins(ctx, { fleet, observed }, options.bundle));
  const notes = [...diagnosisFor(spec).planNotes(spec, observed), ...editNotes(inspected), ...unbundled].map(noteOf);
  return { ...report, checks, notes };
}

/** Also the result of `quorate up --dry-run`. */
export async function showPlan(
  session: Session,
  spec: ClusterSpec,
  options: PlanOptions,
  failsOnSteps = false,
): Promise<Result> {
  const report = await plan(session.ctx, spec, options);
  const isRefused = report.checks.some(({ state }) => state === 'failed');
  return {
    data: report,
    text: (theme) => renderPlan(report, theme),
    ...(failsOnSteps && report.changes > 0 ? { exitCode: FAMILIES['would-change'] } : {}),
    ...(report.incomplete === undefined ? {} : { exitCode: FAMILIES.incomplete }),
    ...(isRefused ? { exitCode: FAMILIES.precondition } : {}),
  };
}
