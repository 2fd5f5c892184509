// Makes and shows the plan of `up`.

import { requiredArtifacts } from '../../artifacts/catalog.ts';
import {
  describePlan,
  explainPlan,
  irreversibleIn,
  type PlannedPhase,
  type PlanReport,
} from '../../change/engine/plan.ts';
import { refuseOtherFile, writeSavedPlan } from '../../change/engine/saved/file.ts';
import type { Hold } from '../../change/engine/saved/hold.ts';
import { toSavedPlan } from '../../change/engine/saved/save.ts';
import { ensureReleaseKnown } from '../../change/open/known-release.ts';
import { type OpenCluster, openCluster } from '../../change/open/open-cluster.ts';
import type { FleetOptions } from '../../change/open/open-fleet.ts';
import { namesToConfirm } from '../../change/plan/irreversible.ts';
import { nodesWithUnbundledPlugins, unbundledPluginNotes } from '../../change/up/unbundled-plugins.ts';
import { type UpRequest, upPlan } from '../../change/up/up-plan.ts';
import { countDrift, hasUnchecked } from '../../cluster/addons/edits/drift.ts';
import { addedFieldNotes, editNotes } from '../../cluster/addons/edits/notes.ts';
import { warnOfCas } from '../../cluster/certificates/notes.ts';
import { type Note, noteOf } from '../../cluster/findings/views.ts';
import { diagnosisFor } from '../../cluster/health/diagnosis.ts';
import { inspectCluster } from '../../cluster/observe/inspect-cluster.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { inspectionRequests, type MachineResult, machineProblems } from '../../doctor/machines/index.ts';
import { probeMachines } from '../../doctor/machines/probes.ts';
import { checkPlan, refusePlan } from '../../doctor/obstacles.ts';
import { QUICK_DISK_TEST_MS } from '../../doctor/preflight.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Result, Session } from '../command.ts';
import { renderPlan } from '../screens/plan-screen.ts';
import { applyCommand, optionWords } from './saved-plan.ts';

export interface CheckedPlan extends PlanReport {
  /** failed: `up` refuses to start. warning: `up` works, but the user should know a consequence. */
  readonly checks: readonly MachineResult[];
  /** Choices that cluster.yaml leaves open, and edited objects. */
  readonly notes: readonly Note[];
  /** How many of the notes are about manual changes that `up` keeps. */
  readonly drift: number;
}

type PlanOptions = FleetOptions & UpRequest;

/** Compares the cluster with its specification. Writes nothing but a scratch file that measures the disks of etcd. */
export async function plan(ctx: Context, spec: ClusterSpec, options: PlanOptions = {}): Promise<CheckedPlan> {
  return (await makeReport(ctx, spec, options)).report;
}

interface Made {
  readonly report: CheckedPlan;
  readonly cluster: OpenCluster;
  readonly explained: readonly PlannedPhase[];
}

async function makeReport(ctx: Context, spec: ClusterSpec, options: PlanOptions): Promise<Made> {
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
  const explained = await explainPlan(ctx, fleet, planned);
  const report = describePlan({ fleet, observed }, phases, explained);
  const unbundled = unbundledPluginNotes(await nodesWithUnbundledPlugins(ctx, { fleet, observed }, options.bundle));
  const edited = [...editNotes(inspected), ...addedFieldNotes(inspected)];
  const notes = [...diagnosisFor(spec).planNotes(spec, observed), ...edited, ...unbundled].map(noteOf);
  const drift = countDrift(inspected, notes);
  return { report: { ...report, checks, notes, drift }, cluster: { fleet, observed }, explained };
}

interface Wishes {
  readonly exitCode?: boolean;
  /** Where to save the plan. */
  readonly out?: string;
  /** The saved plan to compare it with. */
  readonly hold?: Hold;
}

/** Also the result of `quorate up --dry-run`. */
export async function showPlan(
  session: Session,
  spec: ClusterSpec,
  options: PlanOptions,
  { exitCode = false, out, hold }: Wishes = {},
): Promise<Result> {
  const { ctx } = session;
  if (out !== undefined) await refuseOtherFile(out);
  if (exitCode) await fetchManifests(ctx, spec);
  const { report, cluster, explained } = await makeReport(ctx, spec, options);
  await hold?.checkPlan(ctx, cluster, explained);
  const code = exitCodeOf(report, exitCode);
  const lines = hold === undefined ? [] : ['the saved plan covers all of this'];
  if (out !== undefined && code !== FAMILIES.precondition) {
    await writeSavedPlan(out, await toSavedPlan(ctx, cluster, explained, optionWords(options)));
    const command = applyCommand(session, out, options, namesToConfirm(irreversibleIn(report)));
    lines.push(`saved the plan${report.changes === 0 ? ` in ${out}` : `; to apply it: ${command}`}`);
  }
  return {
    data: report,
    text: (theme) => [renderPlan(report, theme), ...lines].join('\n'),
    ...(code === undefined ? {} : { exitCode: code }),
  };
}

/** `isStrict`: 0 then means that everything was compared, and nothing differs. */
function exitCodeOf(report: CheckedPlan, isStrict: boolean): number | undefined {
  if (report.checks.some(({ state }) => state === 'failed')) return FAMILIES.precondition;
  if (report.incomplete !== undefined) return FAMILIES.incomplete;
  if (!isStrict) return undefined;
  if (report.changes + report.drift > 0) return FAMILIES['would-change'];
  return report.skipped.length > 0 || hasUnchecked(report.notes) ? FAMILIES.incomplete : undefined;
}

/** A new runner has an empty cache, and some objects are compared with upstream's manifests. A note names a gap. */
async function fetchManifests(ctx: Context, spec: ClusterSpec): Promise<void> {
  if (!isOurs(spec, 'addons')) return;
  await ensureReleaseKnown(ctx, spec, {});
  const manifests = requiredArtifacts(spec).filter(({ kind }) => kind === 'manifest');
  if (manifests.length === 0) return;
  const { pullArtifacts } = await import('../../artifacts/pull.ts');
  await pullArtifacts(ctx, manifests, { neverBuilds: true }).catch(() => throwIfAborted(ctx));
}
