import { BUCKET, listArchives } from '../../backup-archive/store.ts';
import { type DriverOptions, openFleet } from '../../change/open-fleet.ts';
import { isOverdue, nameOf } from '../../cluster/addon-checks/check.ts';
import { reportedClaims } from '../../cluster/health/addon-checks.ts';
import { displacedNetworkNotes, podRetryNotes } from '../../cluster/health/chained-plugins.ts';
import {
  abbreviateNames,
  type CheckedCondition,
  type ConditionProblem,
  evaluate,
  findProblems,
} from '../../cluster/health/condition.ts';
import { isLostQuorum } from '../../cluster/health/etcd-conditions.ts';
import type { Situation } from '../../cluster/health/finding.ts';
import { machinesOf } from '../../cluster/health/finding.ts';
import { HEALTH_CONDITIONS } from '../../cluster/health/health.ts';
import { healthNotes } from '../../cluster/health/notes.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { pendingClaimNotes } from '../../cluster/kube/pending-claims.ts';
import { withStrandedVolumes } from '../../cluster/kube/stranded-volumes.ts';
import { STEP_LABELS } from '../../cluster/next-step.ts';
import { refuseForeignCluster } from '../../cluster/observe/foreign.ts';
import { inspect } from '../../cluster/observe/inspect-cluster.ts';
import { probeLinks } from '../../cluster/observe/links.ts';
import type { Observation } from '../../cluster/observe/observed.ts';
import type { InspectionProgress } from '../../cluster/observe/progress.ts';
import type { Note } from '../../cluster/policies/notes.ts';
import { clusterView } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { sharing } from '../../core/sharing.ts';
import { type Stages, withStages } from '../../core/stages.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/wait.ts';
import { withAdvice } from '../../diagnosis/advice/node-faults.ts';
import {
  examineSuspects,
  machinesToCompare,
  pathSuspects,
  prefetchProfiles,
  type SuspectReport,
  suspectNames,
} from '../../diagnosis/advice/suspects.ts';
import { hostsOf } from '../../diagnosis/causes/host-settings.ts';
import { readReboots, withoutRebootNotes, withUnfinishedRuns } from '../../diagnosis/causes/unfinished-runs.ts';
import { withLastErrors } from '../../diagnosis/gather/logs.ts';
import { readProfiles } from '../../diagnosis/peers/gather.ts';
import { hazardNotes } from '../../diagnosis/peers/notes.ts';
import { findSymptoms, type MachineExamination } from '../../diagnosis/rules/examination.ts';
import { totalLoss } from '../../diagnosis/rules/quorum-situations.ts';
import { situationsOf } from '../../diagnosis/rules/situations.ts';
import { remainingProblems, unexplainedProblems } from '../../diagnosis/unexplained.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { groupBy } from '../../spec/checks/view.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { CommandDefinition, Result, Session } from '../command.ts';
import { exitCodeOf, type PartialLook, renderPartialLook, untilTimeout } from '../operations/until-timeout.ts';
import { noteLines } from '../render/notes.ts';
import { renderConditions } from '../screens/conditions.ts';
import { renderSuspects } from '../screens/suspects.ts';

export const command: CommandDefinition = {
  kind: 'Diagnosis',
  description:
    'Shows what has failed, and the command that repairs or inspects it. A disk that hangs, fails or is slow, and a link that loses packets or flaps, come first. For each node it names the lowest broken layer (machine, runtime, kubelet, static pods, pod network, add-ons), and quotes the last error of that component, with secrets masked. It lists every failed health check that these findings do not explain. A setting of the host or an object in the API that explains a failure comes first, with its own fix. The repair of a node is advised only if the evidence lies in what it discards, or if there is none. If it knows no cause, it shows how the machine differs from its healthy peers. Changes nothing. Exits with 6 if it finds a cause, and with 7 if the cluster is unhealthy for another reason; with 12 if that could not be decided. After --timeout it shows what it has read, and advises nothing.',
  examples: [
    ['quorate diagnose', ''],
    ['quorate diagnose -o json', 'for a script that alerts someone'],
    ['quorate recover quorum --survivor cp1 --lost cp2,cp3', 'when two of three are permanently lost'],
  ],
  takes: ['cluster', 'timeout'],
};

export interface Diagnosis extends MachineExamination {
  readonly cluster: string;
  /** Failed health conditions, whether a situation explains them or not. */
  readonly problems: readonly CheckedCondition[];
  /** The problems of those conditions that no situation explains. */
  readonly unexplained: readonly ConditionProblem[];
  /** If none has failed: the conditions that could not be decided. */
  readonly undecided?: readonly CheckedCondition[];
  /** Broken machines for which no repair is known. */
  readonly suspects?: readonly SuspectReport[];
  /** Hazardous differences between healthy machines, then the notes of `quorate health`. */
  readonly notes?: readonly Note[];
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
): Promise<Observation> {
  const pending = new Set(fleet.machines.map(({ name }) => name));
  stages.begin('machines are inspected');
  const observed = await inspect(ctx, fleet, {
    progress,
    onMachine: ({ name }) => {
      pending.delete(name);
      if (pending.size > 0) stages.update(`no response yet from ${abbreviateNames([...pending])}`);
      else stages.begin('etcd and the API are queried');
    },
    onObserved: () => stages.begin('the network and add-ons are probed'),
  });
  if (clusterView(fleet.spec, observed).life === 'new') return observed;
  const troubled = findProblems(HEALTH_CONDITIONS, fleet.spec, observed).flatMap(({ machines }) => machines);
  return probeLinks(ctx, fleet, observed, troubled);
}

async function diagnoseFleet(ctx: Context, fleet: Fleet, stages: Stages, options: DiagnoseOptions): Promise<Diagnosis> {
  const { spec } = fleet;
  const observed = await inspectInStages(ctx, fleet, stages, options);
  refuseForeignCluster(spec, observed);
  if (clusterView(spec, observed).life === 'new')
    return {
      cluster: spec.name,
      situations: [await lostCluster(ctx, fleet)],
      checks: [],
      problems: [],
      unexplained: [],
    };
  const conditions = evaluate(HEALTH_CONDITIONS, spec, observed);
  const problems = conditions.filter(({ state }) => state === 'failed');
  const undecided = problems.length > 0 ? [] : conditions.filter(({ unchecked }) => unchecked);
  const beforeProbes = situationsOf(spec, observed);
  const openProblems = unexplainedProblems(spec, observed, beforeProbes);
  const seemBroken = pathSuspects(spec, beforeProbes, openProblems);
  stages.begin('paths, logs and host settings are examined');
  prefetchProfiles(ctx, fleet, observed, machinesToCompare(spec, observed, beforeProbes, openProblems));
  const [{ situations: found, checks }, notes, reboots, displaced, retries] = await Promise.all([
    findSymptoms(ctx, fleet, observed, seemBroken),
    notesWithClaims(ctx, fleet, observed),
    readReboots(ctx, fleet, observed),
    displacedNetworkNotes(ctx, fleet, observed),
    podRetryNotes(ctx, fleet, observed),
  ]);
  const situations = await withLastErrors(ctx, fleet, observed, found);
  const unexplained = unexplainedProblems(spec, observed, situations);
  const suspects = await examineSuspects(ctx, fleet, observed, situations, unexplained);
  const { healthy } = machinesToCompare(spec, observed, situations, unexplained);
  const names = suspectNames(situations, unexplained);
  const read = [...spec.machines.filter(({ name }) => names.includes(name)), ...healthy];
  const hosts = hostsOf(spec, await readProfiles(ctx, fleet, observed, read, healthy), healthy);
  const advised = withAdvice(spec, observed, { situations, unexplained, suspects }, hosts);
  const final = options.isOfRun
    ? advised.situations.filter(({ isOfRun }) => !isOfRun)
    : withUnfinishedRuns(spec, observed, reboots, advised.situations);
  const busy = final.filter(({ isOfRun }) => isOfRun).flatMap(machinesOf);
  const compared = advised.suspects.filter(({ machine }) => !busy.includes(machine));
  const hazards = await hazardNotes(ctx, fleet, observed, healthy, final.flatMap(machinesOf));
  return {
    cluster: spec.name,
    situations: final,
    checks,
    problems,
    unexplained: remainingProblems(advised.unexplained, final),
    ...(undecided.length === 0 ? {} : { undecided }),
    ...(compared.length === 0 ? {} : { suspects: compared }),
    notes: withoutRebootNotes(reboots, [...hazards, ...notes, ...displaced, ...retries]),
  };
}

async function notesWithClaims(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly Note[]> {
  const notes = healthNotes(fleet.spec, observed);
  if (!isPresent(observed.kube)) return notes;
  const reported = new Set(reportedClaims(observed));
  try {
    const kube = await connectKube(ctx, fleet);
    const pending = await pendingClaimNotes(
      kube,
      (one) => isOverdue(observed, one.metadata?.creationTimestamp) && !reported.has(nameOf(one)),
    );
    return [...(await withStrandedVolumes(kube, notes)), ...pending];
  } catch (error) {
    throwIfAborted(ctx);
    ctx.emit('warning', { text: `claims were not checked: ${firstLine(messageOf(error))}`, isLeftUndone: true });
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
    explains: [],
    kind: 'repair',
    does: 'creates a new, empty cluster; to restore an earlier cluster: quorate restore FILE',
    command: 'quorate up',
  };
}

export async function run(session: Session): Promise<Result> {
  const spec = await session.spec({ warnIfLab: true });
  const whole = async (progress?: InspectionProgress) => resultOf(await diagnose(session.ctx, spec, { progress }));
  return untilTimeout(session, spec, whole, partialDiagnosis);
}

/** What has not been read may be the cause, so it names no repair. */
function partialDiagnosis(look: PartialLook): Result {
  const { cluster, conditions, unread } = look;
  const problems = conditions.filter(({ state }) => state === 'failed');
  const undecided = conditions.filter(({ unchecked }) => unchecked);
  const data = { cluster, situations: [], checks: [], problems, unexplained: [], undecided, unread };
  return { data, text: (theme) => renderPartialLook(look, theme), exitCode: exitCodeOf(look) };
}

function resultOf(diagnosis: Diagnosis): Result {
  const { situations, problems, undecided } = diagnosis;
  const otherwise = undecided === undefined ? 0 : FAMILIES.incomplete;
  const exitCode = situations.length > 0 ? FAMILIES.etcd : problems.length > 0 ? FAMILIES.kube : otherwise;
  return { data: diagnosis, text: (theme) => renderDiagnosis(diagnosis, theme), exitCode };
}

export function renderDiagnosis(diagnosis: Diagnosis, theme: Theme): string {
  const suspects = renderSuspects(diagnosis.suspects ?? [], theme).map((block) => `\n${block}`);
  return [renderVerdict(diagnosis, theme), ...suspects, ...noteLines(diagnosis.notes ?? [], theme)].join('\n');
}

/** No check starts a pod, so these can be at work without a failed check. */
const OF_DAMAGE: readonly Note['id'][] = ['next-boot', 'differs-from-peers'];

function renderVerdict(
  { cluster, situations, checks, problems, unexplained, undecided, notes = [] }: Diagnosis,
  theme: Theme,
): string {
  const { style, glyphs } = theme;
  if (situations.length > 0) return renderFindings(situations, unexplained, theme);
  if (undecided !== undefined)
    return `${renderConditions(undecided, theme)}\nwhether cluster ${cluster} needs recovery is unknown`;
  if (problems.length === 0 && notes.some(({ id }) => OF_DAMAGE.includes(id)))
    return style.yellow(
      `${glyphs.warning} cluster ${cluster} passes its checks, but the following can break it, or already has`,
    );
  if (problems.length === 0) return `${style.green(glyphs.ok)} cluster ${cluster} needs no recovery`;
  return [
    `${style.red(glyphs.failed)} cluster ${cluster} is unhealthy, and no repair is known for it: ${count(problems.length, 'problem')}`,
    ...problemLines(unexplained, theme),
    ...checks.map(({ evidence, fix }) => `  ${glyphs.bullet} possible cause: ${evidence}; ${fix}`),
    `  wait for it to recover: ${style.cyan('quorate health --wait')}`,
    `  compare it with the cluster file: ${style.cyan('quorate plan')}`,
  ].join('\n');
}

function renderFindings(
  situations: readonly Situation[],
  unexplained: readonly ConditionProblem[],
  theme: Theme,
): string {
  const { style, glyphs } = theme;
  const outage = unexplained.find(isLostQuorum);
  const others = unexplained.filter((one) => !isLostQuorum(one));
  return [
    ...(outage === undefined
      ? []
      : [`${style.red(glyphs.failed)} ${style.bold('etcd reports no quorum')}: ${outage.text}`]),
    ...situations.map((situation) => renderSituation(situation, theme)),
    ...(others.length === 0 ? [] : [renderUnexplained(others, theme)]),
  ].join('\n\n');
}

function renderUnexplained(unexplained: readonly ConditionProblem[], theme: Theme): string {
  const { style, glyphs } = theme;
  const lines = problemLines(unexplained, theme);
  return [
    `${style.red(glyphs.failed)} ${style.bold(`${count(lines.length, 'more problem')}, which may have another cause`)}`,
    ...lines,
    `  fix the findings above, then check again: ${style.cyan('quorate diagnose')}`,
  ].join('\n');
}

/** One line for each condition. */
function problemLines(problems: readonly ConditionProblem[], { glyphs }: Theme): readonly string[] {
  return [...groupBy(problems, ({ title }) => title)].map(
    ([title, own]) => `  ${glyphs.bullet} failed: ${title}: ${own.map(({ text }) => text).join('; ')}`,
  );
}

function renderSituation(situation: Situation, { style, glyphs }: Theme): string {
  const { title, found, lastError, consequences = [], kind, does, command, id } = situation;
  return [
    `${style.red(glyphs.failed)} ${style.bold(title)}`,
    ...found.map((text) => `  ${glyphs.bullet} ${text}`),
    ...(lastError ? [`  ${glyphs.bullet} ${lastError.component} says: ${lastError.text}`] : []),
    ...consequences.map((text) => style.dim(`  ${glyphs.bullet} likely consequence: ${text}`)),
    `  ${STEP_LABELS[kind]}: ${style.cyan(command)}`,
    `    ${does}`,
    `    ${style.dim(`more: docs/runbooks/${id}.md`)}`,
  ].join('\n');
}
