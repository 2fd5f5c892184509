// `quorate drill run`: select scenarios, validate, confirm; then run, judge and store each repetition.
import { randomInt } from 'node:crypto';
import { cpus, release, totalmem, type } from 'node:os';
import { join } from 'node:path';
import { changeCluster } from '../change/engine/change-cluster.ts';
import { refuseForeignMachines } from '../change/engine/guards/hosts.ts';
import { createToolbox, type ToolboxOptions } from '../change/engine/toolbox.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { describeConditions, evaluate } from '../cluster/findings/condition.ts';
import { awaitHealthy } from '../cluster/health/await-healthy.ts';
import { CURRENT_STATE_CONDITIONS } from '../cluster/health/health.ts';
import { refuseUnfinished } from '../cluster/health/unfinished/guard.ts';
import { needsTunnel } from '../cluster/kube/api-route.ts';
import type { Observation } from '../cluster/observed.ts';
import { poweredOffText } from '../cluster/view/powered-off.ts';
import type { Context } from '../core/context.ts';
import { errorData, hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { processIdentity } from '../core/processes/process.ts';
import { bytes, count } from '../core/terminal/format.ts';
import { abortError, throwIfAborted } from '../core/time/wait.ts';
import { type ClusterSpec, machinesOf, type Role } from '../spec/types.ts';
import { cleanUpDrills } from './heal.ts';
import { evaluateStoredRepetition } from './judging/assemble-report.ts';
import type { DrillReport, DrillRunReport } from './judging/report-model.ts';
import { type DependencyOptions, type DrillDependencies, drillDependencies } from './parts.ts';
import { type BlastRadius, blastRadius, scenarioRadius } from './planning/blast-radius.ts';
import {
  missingPrerequisite,
  type PlannedRepetition,
  planRepetitions,
  type ScenarioFilter,
  SEED_LIMIT,
  selectScenarios,
  withMinFaultDuration,
} from './planning/select.ts';
import { checkNamedTarget } from './planning/targets.ts';
import { finishRun } from './reports.ts';
import type { Scenario } from './scenarios/scenario.ts';
import { faultLine, openFaultJournal, outstandingFaultsError } from './storage/fault-journal.ts';
import { createRun, historyName, type StoredRepetition, type StoredRun, saveRepetition } from './storage/store.ts';
import type { DrillTools } from './tools.ts';
import type { Watch } from './watched/parse.ts';
import { withTimeToReturn } from './watched/prediction.ts';
import { awaitResponses, type ResolvedWatch, resolveWatches } from './watched/resolve.ts';

export interface DrillOptions extends DriverOptions, ToolboxOptions, DependencyOptions {
  readonly choice: ScenarioFilter;
  /** Repetitions of each scenario; default 1. */
  readonly repeat?: number;
  /** Default: random. The same seed makes the same choices. */
  readonly seed?: number;
  /** The target machine, for scenarios that allow a choice. */
  readonly target?: string;
  /** Also runs scenarios that cause more failures than the cluster tolerates. */
  readonly beyondTolerance?: boolean;
  /** Faults last at least this long, milliseconds. */
  readonly holdMs?: number;
  /** Lowers the probe rate in every scenario. */
  readonly lightProbes?: boolean;
  /** The user's applications to probe. */
  readonly watches?: readonly Watch[];
  /** false: stop after the first repetition that does not pass. */
  readonly keepGoing?: boolean;
  /** Called with the blast radius before any fault is injected. Throws to decline. */
  readonly confirm: (radius: BlastRadius, seed: number) => Promise<void>;
  /** Called with each repetition once it is judged. */
  readonly onRun?: (run: DrillRunReport) => void;
  /** How long to wait for a healthy cluster after a repetition that failed, milliseconds. */
  readonly healthDeadlineMs?: number;
}

export interface DrillResult {
  readonly report: DrillReport;
  readonly directory: string;
  /** Why the run stopped early. */
  readonly stopped?: string;
}

/** What the repetitions of one run share. */
interface Drill {
  readonly tools: DrillTools;
  readonly parts: DrillDependencies;
  readonly options: DrillOptions;
  readonly scenarios: Sorted;
  readonly seed: number;
  readonly repeat: number;
  readonly watches: readonly ResolvedWatch[];
}

/** A wrong address must not take minutes. */
const FIRST_RESPONSE_MS = 15_000;

/**
 * Runs drills and judges them; a failed drill is a result, not an error. Always heals, and removes what it put into the
 * cluster. Throws DRILL_NOT_FOUND, USAGE, MACHINE_NOT_FOUND, DRILL_FAULTS_LEFT, DRILL_NOT_STEADY,
 * DRILL_BEYOND_TOLERANCE, DRILL_IMPOSSIBLE, FOREIGN_MACHINE, LOCKED, ABORTED, and what `confirm` throws.
 */
export async function runDrills(ctx: Context, spec: ClusterSpec, options: DrillOptions): Promise<DrillResult> {
  const parts = drillDependencies(options);
  const { target, holdMs = 0, seed = randomInt(SEED_LIMIT), repeat = 1 } = options;
  const chosen = selectScenarios(parts.scenarios, options.choice).map((scenario) => ({
    ...withMinFaultDuration(options.watches?.length ? withTimeToReturn(scenario) : scenario, holdMs),
    ...(options.lightProbes === true ? { lightProbes: true } : {}),
  }));
  if (target !== undefined) checkNamedTarget(chosen, spec, target);
  const sorted = sortByFile(spec, chosen, options);
  // Suppresses notes about the lock: a powered-off machine is expected not to renew it.
  const quiet: Context = { ...ctx, emit: (code, data) => (code === 'note' ? undefined : ctx.emit(code, data)) };
  return changeCluster(quiet, spec, { verb: 'drill run' }, async (change) => {
    const store = openFaultJournal(spec.name);
    const left = await store.list();
    if (left.length > 0) throw outstandingFaultsError(left);
    const fleet = openFleet(ctx, spec, options);
    const observed = await parts.observe(ctx, fleet);
    if (await needsTunnel(ctx, fleet)) throw isNoClient(spec);
    refuseUnhealthy(spec, observed);
    const tools = { ...createToolbox(fleet, options), store };
    const scenarios = await sortByMachines(ctx, { tools, parts, options }, observed, sorted);
    const watches = options.watches?.length ? await resolveWatches(await tools.kube(ctx), options.watches) : [];
    await awaitResponses(ctx, fleet, watches, FIRST_RESPONSE_MS);
    warnOfSkips(ctx, scenarios.skipped);
    await options.confirm(blastRadius(spec, scenarios.runnable, repeat, namedOf(options)), seed);
    return change.alone({ fleet, observed }, async ({ signal }) => {
      const alone = { ...ctx, signal };
      try {
        return await runRepetitions(alone, { tools, parts, options, scenarios, seed, repeat, watches });
      } finally {
        await cleanUpDrills(alone, fleet, parts);
      }
    });
  });
}

/** Probes tunnelled over SSH would measure the loss of the SSH host, not of the API. */
function isNoClient({ name }: ClusterSpec): QuorateError {
  return new QuorateError('DRILL_IMPOSSIBLE', `this host reaches the API of ${name} only over SSH`, {
    hint: "run drills on a host in the cluster's network, such as its jump host: drills need a direct connection to the API",
  });
}

const namedOf = ({ target }: DrillOptions): readonly string[] => (target === undefined ? [] : [target]);

interface Skip {
  readonly scenario: Scenario;
  readonly reason: string;
  readonly notApplicable?: true;
}

interface Sorted {
  readonly runnable: readonly Scenario[];
  readonly skipped: readonly Skip[];
}

/** Uses only the cluster file. Throws DRILL_BEYOND_TOLERANCE for a scenario that was selected by name. */
function sortByFile(spec: ClusterSpec, chosen: readonly Scenario[], options: DrillOptions): Sorted {
  const isNamed = ({ name }: Scenario) => options.choice.names?.includes(name) === true;
  const sorted = chosen.map((scenario) => {
    const { name } = scenario;
    const { beyond } = scenarioRadius(spec, scenario, namedOf(options));
    const lack = missingPrerequisite(scenario, spec);
    if (lack !== undefined || beyond === undefined || options.beyondTolerance) return { scenario, reason: lack };
    if (!isNamed(scenario)) return { scenario, reason: `${beyond}; --beyond-tolerance runs it` };
    const data = { scenario: name, cluster: spec.name };
    throw new QuorateError('DRILL_BEYOND_TOLERANCE', `${name}: ${beyond}`, { data });
  });
  return {
    runnable: sorted.flatMap(({ scenario, reason }) => (reason === undefined ? [scenario] : [])),
    // No cluster fits every scenario, so a group means those of its scenarios that fit this one.
    skipped: sorted.flatMap(({ scenario, reason }): Skip[] =>
      reason === undefined
        ? []
        : [isNamed(scenario) ? { scenario, reason } : { scenario, reason, notApplicable: true }],
    ),
  };
}

/** Skips scenarios whose prerequisites the machines lack. Throws DRILL_IMPOSSIBLE if nothing is left to run. */
async function sortByMachines(
  ctx: Context,
  { tools, parts, options }: Pick<Drill, 'tools' | 'parts' | 'options'>,
  observed: Observation,
  sorted: Sorted,
): Promise<Sorted> {
  const skipped = [...sorted.skipped];
  const runnable: Scenario[] = [];
  for (const scenario of sorted.runnable) {
    const reason = await parts.whyNot(ctx, tools, observed, scenario, namedOf(options));
    if (reason === undefined) runnable.push(scenario);
    else skipped.push({ scenario, reason });
  }
  if (runnable.length > 0) return { runnable, skipped };
  const reasons = skipped.map(({ scenario, reason }) => ({ scenario: scenario.name, reason }));
  const lines = reasons.map(({ scenario, reason }) => `${scenario}: ${reason}`);
  throw new QuorateError(
    'DRILL_IMPOSSIBLE',
    ['none of the selected scenarios can run on this cluster:', ...lines].join('\n'),
    {
      data: { skipped: reasons },
    },
  );
}

/** Before the confirmation, so that nobody waits hours for a run that cannot pass. */
function warnOfSkips(ctx: Context, skipped: readonly Skip[]): void {
  for (const { scenario, reason, notApplicable } of skipped) {
    if (notApplicable) continue;
    const advice = `to go without it, add: --exclude ${scenario.name}`;
    ctx.emit('warning', { text: `${scenario.name} is skipped, so this run cannot pass: ${reason}; ${advice}` });
  }
}

/** Throws FOREIGN_MACHINE, QUORUM_RECOVERY_UNFINISHED, and DRILL_NOT_STEADY with the conditions that failed. */
function refuseUnhealthy(spec: ClusterSpec, observed: Observation): void {
  refuseForeignMachines(spec, observed);
  refuseUnfinished(spec, observed, 'drill');
  const conditions = evaluate(CURRENT_STATE_CONDITIONS, spec, observed).filter(({ state }) => state === 'failed');
  if (conditions.length === 0) return;
  const lines = conditions.map(({ title, detail }) => `${title}: ${detail}`);
  throw new QuorateError('DRILL_NOT_STEADY', [`cluster ${spec.name} is not healthy:`, ...lines].join('\n'), {
    data: { conditions },
    // If all machines are off, `quorate health` would add nothing.
    ...(poweredOffText(Object.values(observed.machines)) === undefined ? {} : { hint: 'run: quorate up' }),
  });
}

/** Stores and judges each repetition, and writes the reports, also after Ctrl-C. Throws ABORTED. */
async function runRepetitions(ctx: Context, drill: Drill): Promise<DrillResult> {
  const { scenarios, repeat, seed, options, tools } = drill;
  const plan = planRepetitions(scenarios.runnable, repeat, seed);
  const total = plan.length;
  const reports: DrillRunReport[] = [];
  let run = await createRun(await manifestOf(drill));
  const { id: runId, cluster } = run.manifest;
  ctx.emit('drill.started', { run: runId, cluster, scenarios: scenarios.runnable.length, repeat, total, seed });
  let stopped: string | undefined;
  for (const [index, planned] of plan.entries()) {
    const { title, name: scenario } = planned.scenario;
    const { repetition } = planned;
    ctx.emit('drill.run.started', {
      scenario,
      title,
      repetition,
      repeat,
      position: index + 1,
      total,
      seed: planned.seed,
    });
    const done = await runOne(ctx, drill, run, planned);
    ({ run, stopped } = done);
    reports.push(done.report);
    options.onRun?.(done.report);
    if (options.keepGoing === false && done.report.verdict !== 'pass')
      stopped ??= `${scenario} #${repetition} did not pass`;
    if (stopped !== undefined || ctx.signal.aborted) break;
  }
  const { aborted } = ctx.signal;
  const reason = aborted ? abortError(ctx.signal).message : stopped;
  const manifest = {
    ...run.manifest,
    endedAt: new Date().toISOString(),
    outcome: aborted ? 'aborted' : stopped === undefined ? 'done' : 'stopped',
    ...(reason === undefined ? {} : { reason }),
  } as const;
  const report = await finishRun(ctx, { directory: run.directory, manifest }, reports, drill.parts);
  if (aborted) {
    const left = await tools.store.list().catch(() => []);
    if (left.length > 0)
      ctx.emit('warning', { text: `faults not healed: ${left.map(faultLine).join(', ')}; run: quorate drill heal` });
    ctx.emit('note', { text: `${count(reports.length, 'repetition')} stored: quorate drill report ${runId}` });
  }
  throwIfAborted(ctx);
  return { report, directory: run.directory, stopped };
}

interface Done {
  readonly run: StoredRun;
  readonly report: DrillRunReport;
  /** Why the run must stop after this repetition. */
  readonly stopped: string | undefined;
}

async function runOne(
  ctx: Context,
  drill: Drill,
  run: StoredRun,
  { scenario, repetition, seed }: PlannedRepetition,
): Promise<Done> {
  const { parts, tools, options } = drill;
  const start = Date.now();
  const history = historyName(scenario.name, repetition);
  const begun: StoredRepetition = { repetition, seed, history };
  // Stored first, so that the history is found even if quorate is killed.
  const stored = await saveRepetition(run, scenario.name, begun);
  const repeated = {
    scenario,
    repetition,
    seed,
    run: run.manifest.id,
    historyPath: join(run.directory, history),
    ...(options.target === undefined ? {} : { named: namedOf(options) }),
    ...(drill.watches.length === 0 ? {} : { watches: drill.watches }),
  };
  const error = await parts.runScenario(ctx, tools, repeated).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  // Without an error, the repetition ended with a healthy cluster.
  const stopped = ctx.signal.aborted || error === undefined ? undefined : await recover(ctx, drill, error);
  const errors = [...(error === undefined ? [] : [messageOf(error)]), ...(stopped === undefined ? [] : [stopped])];
  const ended: StoredRepetition = {
    ...begun,
    ...(errors.length === 0 ? {} : { error: errors.join('; then ') }),
    ...(stopped === undefined ? {} : { isUnrecovered: true }),
  };
  const report = await evaluateStoredRepetition(stored, scenario, ended, parts);
  ctx.emit('drill.run.finished', {
    scenario: scenario.name,
    repetition,
    verdict: report.verdict,
    durationMs: Date.now() - start,
    ...(error === undefined ? {} : { error: errorData(error) }),
  });
  return { run: await saveRepetition(stored, scenario.name, ended), report, stopped };
}

/** Timeout after an earlier wait has already timed out, milliseconds. */
const FINAL_CHECK_MS = 30_000;

/** Heals, and waits for a healthy cluster. Returns what is still wrong. */
async function recover(ctx: Context, { parts, tools, options }: Drill, error: unknown): Promise<string | undefined> {
  try {
    const { failures } = await parts.healOutstanding(ctx, tools);
    if (failures.length > 0) return `faults not healed: ${failures.map(messageOf).join('; ')}`;
    const deadlineMs = hasCode(error, 'WAIT_TIMED_OUT') ? FINAL_CHECK_MS : options.healthDeadlineMs;
    const wait = { condition: 'the cluster is healthy again', observeCluster: parts.observe };
    const { failed } = await awaitHealthy(ctx, tools.fleet, deadlineMs === undefined ? wait : { ...wait, deadlineMs });
    return failed.length === 0 ? undefined : `the cluster did not recover: ${describeConditions(failed)}`;
  } catch (problem) {
    return ctx.signal.aborted ? undefined : `the cluster state is unknown: ${messageOf(problem)}`;
  }
}

async function manifestOf({ tools, scenarios, seed, repeat }: Drill) {
  const { spec } = tools.fleet;
  return {
    cluster: spec.name,
    file: spec.file,
    profile: spec.failover,
    kubernetesVersion: spec.kubernetesVersion,
    environment: describeEnvironment(spec),
    seed,
    repeat,
    scenarios: [
      ...scenarios.runnable.map((definition) => ({ definition, repetitions: [] })),
      ...scenarios.skipped.map(({ scenario, reason, ...rest }) => ({
        definition: scenario,
        repetitions: [],
        skipped: reason,
        ...rest,
      })),
    ],
    startedAt: new Date().toISOString(),
    operator: await processIdentity(process.pid),
  };
}

const ROLE_WORDS: Record<Role, string> = {
  'control-plane': 'control plane',
  worker: 'worker',
  etcd: 'etcd machine',
  loadbalancer: 'load balancer',
};

/** `2 cores, 23 GiB, Linux 6.18.5, machines: 3 control planes, 2 workers (local)` */
function describeEnvironment(spec: ClusterSpec): string {
  const roles = (Object.keys(ROLE_WORDS) as Role[]).flatMap((role) => {
    const machines = machinesOf(spec, role).length;
    return machines === 0 ? [] : [count(machines, ROLE_WORDS[role])];
  });
  const host = `${count(cpus().length, 'core')}, ${bytes(totalmem())}, ${type()} ${release()}`;
  return `${host}, machines: ${roles.join(', ')} (${spec.machines[0]?.driver ?? 'local'})`;
}
