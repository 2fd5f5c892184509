import { Option } from 'commander';
import { type DriverOptions, openFleet } from '../../change/open/open-fleet.ts';
import { type CheckedCondition, describeConditions, evaluate } from '../../cluster/findings/condition.ts';
import type { Finding } from '../../cluster/findings/finding.ts';
import { isSituation, type Note, noteOf, notesIn } from '../../cluster/findings/views.ts';
import { awaitHealthy, type Health } from '../../cluster/health/await-healthy.ts';
import { HEALTH_CONDITIONS } from '../../cluster/health/health.ts';
import { podRetryNotes } from '../../cluster/health/network/chained-plugins.ts';
import { awaitStartup, startupNotes } from '../../cluster/health/startup/await.ts';
import { refuseForeignCluster } from '../../cluster/machines/foreign.ts';
import {
  beginInspection,
  finishedInspection,
  inspect,
  type RunningInspection,
} from '../../cluster/observe/inspect-cluster.ts';
import type { InspectionProgress } from '../../cluster/observe/progress.ts';
import type { ObservedRun } from '../../cluster/view/run.ts';
import { type CheckState, stateOf, worstOf } from '../../core/check.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { hasCode } from '../../core/errors.ts';
import type { StallCause } from '../../core/events.ts';
import { isPresent } from '../../core/reading.ts';
import { sharing } from '../../core/sharing.ts';
import { count } from '../../core/terminal/format.ts';
import { describeCause } from '../../core/terminal/progress/words.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { scaled, unscaled } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import { gatherQuickly } from '../../diagnosis/gather/gather.ts';
import { judgeCluster } from '../../diagnosis/judge.ts';
import { WORKLOADS } from '../../diagnosis/reports/workloads.ts';
import { type Fleet, pauseFor } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { exitCodeOf, renderPartialReading, untilTimeout } from '../operations/until-timeout.ts';
import { parseDuration } from '../options/duration.ts';
import { noteLines } from '../render/notes.ts';
import { runLines } from '../render/run.ts';
import { renderConditions } from '../screens/conditions.ts';

interface HealthFlags {
  readonly wait?: number | true;
  readonly count: string;
}

export const command: CommandDefinition = {
  kind: 'Health',
  description:
    "For scripts. Checks an ordered list of conditions, from machines, etcd and API servers to Services, DNS and the pods that wait for something of the cluster, and shows the evidence for each. Notes name unavailable APIServices, pods without the retry rules, and what would break at a machine's next reboot. After a node has started, --wait also waits for pods that are starting. It waits for a failed backup while its machine retries it. If --wait makes no progress, it shows the cause that quorate diagnose finds. The exit code is 0 when all conditions hold, 7 when one fails, and 12 when none fails but one could not be decided. --timeout ends the command, also during --wait: it then shows what it has read, and never exits with 0.",
  examples: [
    ['quorate health', 'check once'],
    ['quorate health --wait 5m', 'wait until all conditions hold, for up to five minutes'],
    ['quorate health --wait --count 3', 'wait until they hold three times in a row'],
  ],
  takes: ['cluster', 'timeout'],
  diagnosesWaits: true,
  options: [
    new Option('--wait [duration]', 'wait until all conditions hold (default: 5m)').argParser(parseDuration),
    new Option('--count <n>', 'how many checks in a row must pass').default('1'),
  ],
};

/** Every condition in order, as last seen. A skipped one does not apply, unless it is `unchecked`. */
export interface HealthReport {
  readonly cluster: string;
  /** No condition fails, and none is undecided. */
  readonly healthy: boolean;
  readonly conditions: readonly CheckedCondition[];
  /** The most urgent first. Faults are among them only if every condition but `workloads` holds. */
  readonly notes: readonly Note[];
  /** After a --wait that did not end well: what the diagnosis found meanwhile. */
  readonly diagnosed?: StallCause;
  /** Absent if no run is in progress, and none was interrupted. */
  readonly run?: ObservedRun;
}

interface HealthOptions extends DriverOptions {
  /** Milliseconds; absent: check once. */
  readonly waitMs?: number;
  readonly successes?: number;
  /** Gets what has been read, as it arrives. */
  readonly progress?: InspectionProgress;
}

const EXIT_CODES: Partial<Record<CheckState, number>> = { failed: FAMILIES.kube, unknown: FAMILIES.incomplete };

/** Someone who waits for health wants the cause early, and well before a short --wait ends. */
const STALLED_MS = 20_000;

/** An unhealthy cluster is a result, not an error. */
export async function health(ctx: Context, spec: ClusterSpec, options: HealthOptions = {}): Promise<HealthReport> {
  const fleet = openFleet(ctx, spec, options);
  const { waitMs, successes = 1, progress } = options;
  if (waitMs === undefined)
    return sharing(ctx, async (own) => {
      const inspection = await beginCheck(own, fleet, progress);
      return reportOf(own, fleet, inspection, startupNotes(own, fleet, inspection.observed));
    });
  const startMs = Date.now();
  const leftMs = (): number => Math.max(0, startMs + waitMs - Date.now());
  const awaitConditions = (): Promise<Health> =>
    awaitHealthy(ctx, fleet, {
      deadlineMs: unscaled(leftMs()),
      stalledMs: Math.min(waitMs / 3, scaled(STALLED_MS)),
      successes,
      observeCluster: (own) => inspect(own, fleet, { progress }),
      needsAnswers: true,
      awaitsRetries: true,
    });
  const first = await awaitConditions();
  const hasWaited = isHealthy(first) && (await awaitStartup(ctx, fleet, first.observed, unscaled(leftMs())));
  const last = hasWaited ? await awaitConditions() : first;
  const report = await reportOf(ctx, fleet, finishedInspection(last.observed));
  return isHealthy(last) && !report.healthy ? awaitWorkloads(ctx, fleet, report, leftMs()) : report;
}

/** The one condition that only events and pods decide. Returns the last report. */
async function awaitWorkloads(ctx: Context, fleet: Fleet, first: HealthReport, leftMs: number): Promise<HealthReport> {
  let report = first;
  const wait = { condition: WORKLOADS.title, deadlineMs: unscaled(leftMs), intervalMs: pauseFor(fleet, 3_000) };
  try {
    await waitFor(ctx, wait, async () => {
      report = await sharing(ctx, async (shared) => reportOf(shared, fleet, await beginCheck(shared, fleet)));
      return report.healthy || describeConditions(report.conditions.filter((one) => !isHealthy({ conditions: [one] })));
    });
  } catch (error) {
    if (!hasCode(error, 'WAIT_TIMED_OUT') || ctx.signal.aborted) throw error;
  }
  return report;
}

const isHealthy = ({ conditions }: Pick<Health, 'conditions'>): boolean =>
  EXIT_CODES[worstOf(conditions.map(stateOf))] === undefined;

/** `ifHealthy`: notes that only a healthy cluster waits for. */
async function reportOf(
  ctx: Context,
  fleet: Fleet,
  inspection: RunningInspection,
  ifHealthy: Promise<readonly Finding[]> = Promise.resolve([]),
): Promise<HealthReport> {
  const { spec } = fleet;
  ifHealthy.catch(() => {});
  const [gathered, retries] = await Promise.all([
    isPresent(inspection.observed.kube)
      ? gatherQuickly(ctx, fleet, inspection)
      : inspection.inspected.then((observed) => ({ observed })),
    podRetryNotes(ctx, fleet, inspection.observed),
  ]);
  const isSound = isHealthy({ conditions: evaluate(HEALTH_CONDITIONS, spec, gathered.observed) });
  const found = [...retries, ...(isSound ? await ifHealthy : [])];
  const { conditions, findings, run } = judgeCluster(spec, { ...gathered, found });
  // The repair of a broken cluster needs what only diagnose reads and explains, such as the writes that it loses.
  const notes = isSound ? findings.map(noteOf) : [...unfinishedNotes(findings), ...notesIn(findings)];
  return { cluster: spec.name, healthy: isHealthy({ conditions }), conditions, notes, ...(run && { run }) };
}

const UNFINISHED: readonly Finding['id'][] = ['run-interrupted', 'restore-unfinished', 'quorum-recovery-unfinished'];

/** An unfinished operation is named in a broken cluster too, because the failed conditions follow from it. */
function unfinishedNotes(findings: readonly Finding[]): HealthReport['notes'] {
  return findings
    .filter((one) => UNFINISHED.includes(one.id) && isSituation(one))
    .map((one) => noteOf({ ...one, command: 'quorate diagnose', kind: 'inspect' }));
}

async function beginCheck(ctx: Context, fleet: Fleet, progress?: InspectionProgress): Promise<RunningInspection> {
  const inspection = await beginInspection(ctx, fleet, { progress });
  refuseForeignCluster(fleet.spec, inspection.observed);
  return inspection;
}

/** For --wait without a duration. Nodes become Ready within a minute or two on a busy host. */
const DEFAULT_WAIT_MS = 300_000;

export async function run(session: Session, { options }: Invocation<HealthFlags>): Promise<Result> {
  const waitMs = options.wait === true ? DEFAULT_WAIT_MS : options.wait;
  const successes = Math.max(1, Number(options.count) || 1);
  const spec = await session.spec({ warnIfLab: true });
  const whole = async (progress?: InspectionProgress): Promise<Result> => {
    const found = await health(session.ctx, spec, { waitMs, successes, progress });
    const diagnosed = found.healthy ? undefined : (await session.stalls.settled())?.cause;
    const report = { ...found, ...(diagnosed && { diagnosed }) };
    const exitCode = EXIT_CODES[worstOf(report.conditions.map(stateOf))] ?? 0;
    return { data: report, text: (theme) => render(report, theme), exitCode };
  };
  return untilTimeout(session, spec, whole, (reading) => ({
    data: { cluster: spec.name, healthy: false, conditions: reading.conditions, notes: [], unread: reading.unread },
    text: (theme) => renderPartialReading(reading, theme),
    exitCode: exitCodeOf(reading),
  }));
}

function render({ cluster, conditions, healthy, notes, diagnosed, run }: HealthReport, theme: Theme): string {
  const failures = conditions.filter(({ state }) => state === 'failed').length;
  const open = count(conditions.filter(({ unchecked }) => unchecked).length, 'condition');
  const isClear = notes.every(({ severity }) => severity !== 'fault' && severity !== 'blocked');
  const verdict = healthy
    ? isClear
      ? theme.style.green(`cluster ${cluster} is healthy`)
      : theme.style.yellow(`cluster ${cluster} is healthy, but the notes above need attention`)
    : failures > 0
      ? theme.style.red(`cluster ${cluster} is not healthy: ${failures} of ${conditions.length} conditions fail`)
      : theme.style.yellow(`the health of cluster ${cluster} is unknown: ${open} could not be decided`);
  const next = failures > 0 && !diagnosed && !run ? [`find the cause: ${theme.style.bold('quorate diagnose')}`] : [];
  const cause = diagnosed === undefined ? [] : ['', ...describeCause('during the wait', diagnosed)];
  return [
    renderConditions(conditions, theme),
    ...noteLines(notes, theme),
    ...cause,
    '',
    ...runLines(run, theme, '  '),
    ...next,
    verdict,
  ].join('\n');
}
