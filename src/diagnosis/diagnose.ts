// The whole diagnosis of a cluster, for `quorate diagnose` and stalled waits.

import { BUCKET, listArchives } from '../backup-archive/store.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import type { NextStep } from '../cluster/advice/next-step.ts';
import { type CheckedCondition, findProblems } from '../cluster/findings/condition.ts';
import type { Situation } from '../cluster/findings/finding.ts';
import { type ConditionProblem, type Note, type PublishedSituation, publish } from '../cluster/findings/views.ts';
import { totalLoss } from '../cluster/health/etcd/quorum.ts';
import { HEALTH_CONDITIONS } from '../cluster/health/health.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { refuseForeignCluster } from '../cluster/machines/foreign.ts';
import { prefetchPings, probeLinks } from '../cluster/machines/links.ts';
import { beginInspection, type RunningInspection } from '../cluster/observe/inspect-cluster.ts';
import type { InspectionProgress } from '../cluster/observe/progress.ts';
import type { Observation } from '../cluster/observed.ts';
import { liveRun, type ObservedRun } from '../cluster/view/run.ts';
import { withoutRewindMarks } from '../cluster/view/unfinished-rewind.ts';
import { clusterView } from '../cluster/view/view.ts';
import { withStrandedVolumes } from '../cluster/volumes/stranded-volumes.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { isPresent } from '../core/reading.ts';
import { sharing } from '../core/sharing.ts';
import { type Stages, withStages } from '../core/stages.ts';
import { count } from '../core/terminal/format.ts';
import { abbreviateNames, firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { nextInspection } from './advice/next-inspection.ts';
import type { SuspectReport } from './advice/suspects.ts';
import type { MachineExamination } from './examination.ts';
import { gatherAll } from './gather/gather.ts';
import { judgeCluster, openConditions } from './judge.ts';
import { type RecentEvent, recentEvents } from './reports/history.ts';
import { unfinishedRewinds } from './situations.ts';

export interface Diagnosis extends Pick<MachineExamination, 'checks'> {
  readonly cluster: string;
  readonly situations: readonly PublishedSituation[];
  /** Failed health conditions, whether a situation explains them or not. */
  readonly problems: readonly CheckedCondition[];
  /** The problems of those conditions that no situation explains. */
  readonly unexplained: readonly ConditionProblem[];
  /** If none has failed: the conditions that could not be decided. */
  readonly undecided?: readonly CheckedCondition[];
  /** Broken machines for which no repair is known. */
  readonly suspects?: readonly SuspectReport[];
  /** Those of `quorate health`, and hazardous differences between healthy machines. */
  readonly notes?: readonly Note[];
  /** For the first unexplained problem: the command that shows most. */
  readonly next?: NextStep;
  /** Restarts, kills, elections and boots of the last hour, the newest first. */
  readonly recent?: readonly RecentEvent[];
  /** A sample of the pods that fail by themselves. They are no fault of the cluster. */
  readonly failingApplications?: readonly string[];
  /** What could not be read, so that the diagnosis does not cover it. */
  readonly notCovered?: readonly string[];
  /** Absent if no run is in progress, and none was interrupted. */
  readonly run?: ObservedRun;
}

interface DiagnoseOptions extends DriverOptions {
  /** Gets what has been read, as it arrives. */
  readonly progress?: InspectionProgress;
  /** The caller is the run that has machines out of service, and wants to know what stalls it. */
  readonly isOfRun?: boolean;
}

/** Throws STORE_UNREACHABLE if the machines are empty and the bucket cannot be read. */
export async function diagnose(ctx: Context, spec: ClusterSpec, options: DiagnoseOptions = {}): Promise<Diagnosis> {
  const fleet = openFleet(ctx, spec, options);
  return sharing(ctx, (own) => withStages(own, (stages) => diagnoseFleet(own, fleet, stages, options)));
}

async function inspectInStages(
  ctx: Context,
  fleet: Fleet,
  stages: Stages,
  { progress }: DiagnoseOptions,
): Promise<RunningInspection> {
  const pending = new Set(fleet.machines.map(({ name }) => name));
  stages.begin('machines are inspected');
  return beginInspection(ctx, fleet, {
    progress,
    onMachine: ({ name }) => {
      pending.delete(name);
      if (pending.size > 0) stages.update(`no response yet from ${abbreviateNames([...pending])}`);
      else stages.begin('etcd and the API are queried');
    },
  });
}

/** The links are measured beside the other probes. Their results then say which machines count as witnesses. */
async function withLinks(ctx: Context, fleet: Fleet, { observed, inspected }: RunningInspection): Promise<Observation> {
  prefetchPings(ctx, fleet, observed);
  const whole = await inspected;
  const troubled = findProblems(HEALTH_CONDITIONS, fleet.spec, whole).flatMap(({ machines }) => machines);
  return probeLinks(ctx, fleet, whole, troubled);
}

async function diagnoseFleet(ctx: Context, fleet: Fleet, stages: Stages, options: DiagnoseOptions): Promise<Diagnosis> {
  const { spec } = fleet;
  const inspection = await inspectInStages(ctx, fleet, stages, options);
  // A restore that asks what stalls it must not be told that a restore is unfinished.
  const relevant = (seen: Observation): Observation => (options.isOfRun ? withoutRewindMarks(seen) : seen);
  const first = relevant(inspection.observed);
  refuseForeignCluster(spec, first);
  if (clusterView(spec, first).life === 'new')
    return {
      cluster: spec.name,
      ...(first.run && { run: first.run }),
      situations: liveRun(first) ? [] : [publish(unfinishedRewinds(spec, first)[0] ?? (await lostCluster(ctx, fleet)))],
      checks: [],
      problems: [],
      unexplained: [],
    };
  stages.begin('the network and add-ons are probed');
  const inspected = withLinks(ctx, fleet, inspection).then((whole) => {
    stages.begin('paths, logs and host settings are examined');
    return relevant(whole);
  });
  const gathered = await gatherAll(ctx, fleet, { observed: first, inspected });
  const { observed, reports } = gathered;
  const { conditions, situations, checks, unexplained, suspects, notes, run } = judgeCluster(spec, {
    ...gathered,
    isOfRun: options.isOfRun,
  });
  const { failed: problems, undecided } = openConditions(conditions);
  return {
    cluster: spec.name,
    ...(run && { run }),
    situations,
    checks,
    problems,
    unexplained,
    ...(undecided.length === 0 ? {} : { undecided }),
    ...(suspects.length === 0 ? {} : { suspects }),
    notes: await withWaitingPods(ctx, fleet, observed, notes),
    ...(unexplained[0] && { next: nextInspection(spec, observed, unexplained[0]) }),
    recent: recentEvents(observed, reports),
    ...(reports.failingApplications.length > 0 && { failingApplications: reports.failingApplications }),
    ...(reports.unread.length > 0 && { notCovered: reports.unread }),
  };
}

async function withWaitingPods(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  notes: readonly Note[],
): Promise<readonly Note[]> {
  if (!isPresent(observed.kube)) return notes;
  try {
    return await withStrandedVolumes(await connectKube(ctx, fleet), notes);
  } catch (error) {
    throwIfAborted(ctx);
    ctx.emit('warning', {
      text: `attached volumes were not checked: ${firstLine(messageOf(error))}`,
      isLeftUndone: true,
    });
    return notes;
  }
}

/** Backups in the bucket show that empty machines once had a cluster. */
async function lostCluster(ctx: Context, fleet: Fleet): Promise<Situation> {
  if (fleet.spec.etcd.snapshots.s3 === undefined) return noCluster(fleet.spec);
  const { archives, problems } = await listArchives(ctx, fleet);
  const [newest] = archives;
  if (newest !== undefined) {
    const backups = `the bucket has ${count(archives.length, 'backup')}, the newest from ${newest.label.takenAt}`;
    return totalLoss(fleet.spec, ['no machine is part of a cluster', backups]);
  }
  const unread = problems.find(({ place }) => place === BUCKET);
  if (unread === undefined) return noCluster(fleet.spec);
  throw new QuorateError(
    'STORE_UNREACHABLE',
    `no machine is part of a cluster, and the bucket cannot be checked for backups: ${unread.problem}`,
    unread.hint === undefined ? {} : { hint: unread.hint },
  );
}

function noCluster({ name }: ClusterSpec): Situation {
  return {
    id: 'no-cluster',
    title: `cluster ${name} does not exist`,
    found: ['no machine is part of a cluster'],
    kind: 'repair',
    does: 'creates a new, empty cluster; to restore an earlier cluster: quorate restore FILE',
    command: 'quorate up',
  };
}
