// One repetition of a scenario, from a healthy cluster to a healthy cluster. What happens is written to a history, and
// judged later.

import { createHash } from 'node:crypto';
import { recordOwnCluster } from '../../assess/collect/own-cluster.ts';
import { awaitHealthy } from '../../cluster/health/await-healthy.ts';
import { readNodeLossTimings } from '../../cluster/nodes/node-timings.ts';
import type { OutstandingFault } from '../../cluster/observe/drill-faults.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { processIdentity } from '../../core/processes/process.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import type { ActiveFault, Fault } from '../faults/fault.ts';
import { faultNamed } from '../faults/index.ts';
import { type FaultRecord, HISTORY_VERSION, type WatchedInfo } from '../history/history.ts';
import { createRecorder, type FileRecorder } from '../history/recorder.ts';
import { sharesClock } from '../planning/select.ts';
import { chooseAllTargets, createRandom, type RoleHolders, roleHolders } from '../planning/targets.ts';
import { type Application, prepareApplication } from '../probes/application.ts';
import { removePolicyTestPod } from '../probes/guarded-pod.ts';
import { startProbeProcess } from '../probes/probe-process.ts';
import type { RunningProbes } from '../probes/probes.ts';
import { prepareWorkload, workloadAddressOn } from '../probes/workload.ts';
import type { FaultCall, Scenario } from '../scenarios/scenario.ts';
import { recordingPathOf, writeDurably } from '../storage/store.ts';
import { type DrillTools, machinesNamed } from '../tools.ts';
import { predictWatched } from '../watched/prediction.ts';
import { awaitResponses, probingNode, type ResolvedWatch } from '../watched/resolve.ts';
import { colocateLeaders } from './gather-roles.ts';
import { healFault, healOutstanding } from './healing.ts';
import { reportProgress } from './progress.ts';
import { awaitRecovery, stillJudged } from './recovery.ts';
import {
  awaitMeasurements,
  awaitSteadyState,
  createLiveHistory,
  type LiveHistory,
  observeRecovery,
  STEADY_STATE_DEADLINE_MS,
} from './watching.ts';

export interface Repetition {
  readonly scenario: Scenario;
  /** Id of the run. */
  readonly run: string;
  /** The repetition number, starting at 1. */
  readonly repetition: number;
  readonly seed: number;
  readonly historyPath: string;
  /** The value of --target. */
  readonly named?: readonly string[];
  readonly watches?: readonly ResolvedWatch[];
}

/** Between two repetitions the cluster may need this long to settle. */
const STEADY_DEADLINE_MS = 60_000;
/** After an earlier repetition, the user's applications may take longer to start than the cluster. */
const WATCHED_DEADLINE_MS = 300_000;
/** A machine heals itself this long after quorate should have healed it, including delays before the injection. */
const WATCHDOG_GRACE_SECONDS = 60 + (STEADY_DEADLINE_MS + STEADY_STATE_DEADLINE_MS) / 1000;

interface PlannedFault {
  readonly call: FaultCall;
  readonly fault: Fault;
  readonly active: ActiveFault;
  readonly entry: OutstandingFault;
}

/**
 * Returns when the cluster is healthy again and all acknowledged writes were checked. Heals in any case. Throws
 * DRILL_NOT_STEADY, DRILL_NO_TARGET, DRILL_FAULT_FAILED, DRILL_HEAL_FAILED, ABORTED, and WAIT_TIMED_OUT if the cluster
 * does not recover.
 */
export async function runScenario(ctx: Context, tools: DrillTools, repetition: Repetition): Promise<void> {
  await awaitResponses(ctx, tools.fleet, repetition.watches ?? [], WATCHED_DEADLINE_MS);
  const observed = await requireSteady(ctx, tools);
  await prepareWorkload(ctx, tools);
  if (tools.fleet.spec.networking.cni === 'cilium') await removePolicyTestPod(await tools.kube(ctx));
  const [result] = await Promise.allSettled([breakAndRecord(ctx, tools, repetition, observed)]);
  const { failures } = await healOutstanding(ctx, tools);
  // An unhealed fault matters more than the error that ended the repetition.
  if (failures.length > 0) throw failures[0];
  if (result.status === 'rejected') throw result.reason;
}

async function breakAndRecord(
  ctx: Context,
  tools: DrillTools,
  repetition: Repetition,
  observed: Observation,
): Promise<void> {
  const { scenario, run } = repetition;
  let roles = roleHolders(tools.fleet.spec, observed);
  if (scenario.prepare === 'gather-roles') {
    roles = await colocateLeaders(ctx, tools, run, roles);
    // Former leaders were killed and have to restart.
    await requireSteady(ctx, tools);
  }
  const [kind] = scenario.faults.flatMap(({ target }) => (target.pick === 'application' ? [target.of] : []));
  const application = kind && (await prepareApplication(ctx, tools, kind));
  const planned = await planFaults(tools, repetition, { ...roles, application: application?.node });
  const watched = await predict(ctx, tools, repetition, planned, observed);
  for (const { fault, active, entry } of planned) {
    await tools.store.add(entry);
    await fault.prepare?.(ctx, tools, active);
  }
  if (planned.some(({ fault }) => fault.isPreparationFelt)) await requireSteady(ctx, tools);
  await record(ctx, tools, repetition, planned, { watched, application });
}

async function predict(
  ctx: Context,
  { fleet, kube }: DrillTools,
  { watches = [], historyPath }: Repetition,
  planned: readonly PlannedFault[],
  observed: Observation,
): Promise<WatchedInfo[] | undefined> {
  if (watches.length === 0) return undefined;
  const hits = planned.map(({ call, entry }) => ({ call, targets: entry.targets }));
  return predictWatched(fleet.spec, watches, hits, async () => {
    const recording = await recordOwnCluster(ctx, fleet, observed, { kube: await kube(ctx) });
    await writeDurably(recordingPathOf(historyPath), `${JSON.stringify(recording)}\n`);
    return recording;
  });
}

/** Throws DRILL_NOT_STEADY with the conditions that failed. */
async function requireSteady(ctx: Context, { fleet }: DrillTools): Promise<Observation> {
  const wait = { condition: 'the cluster is healthy before the drill', deadlineMs: STEADY_DEADLINE_MS };
  const { observed, problem } = await awaitHealthy(ctx, fleet, wait);
  if (problem !== undefined) throw new QuorateError('DRILL_NOT_STEADY', problem.message, { cause: problem });
  return observed;
}

async function planFaults(
  tools: DrillTools,
  { scenario, run, repetition, seed, named }: Repetition,
  roles: RoleHolders,
): Promise<readonly PlannedFault[]> {
  const { fleet } = tools;
  const operator = await processIdentity(process.pid);
  const choice = { spec: fleet.spec, roles, random: createRandom(seed), named };
  const chosen = chooseAllTargets(scenario.faults, choice);
  return scenario.faults.map((call, index) => {
    const targets = chosen[index] ?? [];
    const options = call.options ?? {};
    const fault = faultNamed(call.fault);
    // Safe as a name for files, units and keys.
    const id = `${run}-${scenario.name}-${repetition}-${index + 1}`.toLowerCase().replace(/[^a-z0-9]+/g, '-');
    const title = fault.title(targets, options, fleet);
    const lasts = Math.ceil((call.atMs + (call.atMostMs ?? call.forMs ?? scenario.deadlineMs)) / 1000);
    const watchdogSeconds = lasts + scaled(WATCHDOG_GRACE_SECONDS);
    return {
      call,
      fault,
      active: { id, targets: machinesNamed(tools, targets), options, watchdogSeconds },
      entry: { id, fault: fault.name, targets, options, title, run, since: new Date().toISOString(), operator },
    };
  });
}

interface Recording {
  readonly recorder: FileRecorder;
  readonly live: LiveHistory;
  readonly scenario: Scenario;
}

async function record(
  ctx: Context,
  tools: DrillTools,
  { scenario, run, repetition, seed, historyPath, watches = [] }: Repetition,
  planned: readonly PlannedFault[],
  { watched, application }: { readonly watched?: readonly WatchedInfo[]; readonly application?: Application },
): Promise<void> {
  const { spec } = tools.fleet;
  // Part of object names, so it is short and never reused.
  const prefix = createHash('sha256').update(`${run} ${scenario.name} ${repetition}`).digest('hex').slice(0, 12);
  const targets = planned.flatMap(({ entry }) => entry.targets);
  const nodeTimings = await readNodeLossTimings(await tools.kube(ctx));
  const node = probingNode(spec, targets);
  const pod = watched && (await workloadAddressOn(await tools.kube(ctx), node));
  const probes = await startProbeProcess(ctx, spec, {
    prefix,
    isLight: scenario.lightProbes === true,
    application,
    ...(watched && { watched: { watches, node, pod } }),
  });
  const recorder = createRecorder(historyPath);
  const live = createLiveHistory(recorder);
  const endReports = reportProgress(ctx, recorder, { scenario: scenario.name, repetition });
  recorder.write({
    kind: 'header',
    version: HISTORY_VERSION,
    run,
    scenario: scenario.name,
    repetition,
    seed,
    cluster: spec.name,
    profile: spec.failover,
    ...(nodeTimings && { nodeTimings }),
    originMs: recorder.origin.epochMs,
    registers: probes.registers,
    series: probes.series,
    ...(watched && { watched }),
    ...(sharesClock(spec) ? { sharesClock: true } : {}),
  });
  let probing: RunningProbes | undefined;
  try {
    probing = await probes.start(recorder);
    await awaitSteadyState(ctx, live);
    mark(recorder, 'steady');
    await carryOutFaults(ctx, tools, { recorder, live, scenario }, planned);
    await observeRecovery(ctx, live, scenario);
    await probing.slowDown(stillJudged(live.history(), scenario));
    await readEnd(ctx, tools, { recorder, live, scenario }, probing);
  } finally {
    await probing?.stop().catch(() => {});
    await probes.end();
    live.close();
    endReports();
    // An earlier error is the one to report.
    await recorder.close().catch(() => {});
  }
}

function mark(recorder: FileRecorder, word: 'steady' | 'healthy' | 'probing-ended'): void {
  recorder.write({ kind: 'mark', t: recorder.now(), mark: word });
}

/**
 * Waits for the cluster, then reads all data back, even if the cluster did not recover (that error is thrown
 * afterwards).
 */
async function readEnd(
  ctx: Context,
  tools: DrillTools,
  { recorder, live }: Recording,
  probing: RunningProbes,
): Promise<void> {
  const { problem } = await awaitRecovery(ctx, tools.fleet, live);
  if (problem === undefined) mark(recorder, 'healthy');
  try {
    await probing.stop();
    mark(recorder, 'probing-ended');
    await probing.readFinals(ctx);
    await recorder.close();
  } catch (error) {
    throw problem ?? error;
  }
  if (problem !== undefined) throw problem;
}

/** If one fault fails, the others are stopped and awaited, so that no injection runs after the healing. */
async function carryOutFaults(
  ctx: Context,
  tools: DrillTools,
  recording: Recording,
  planned: readonly PlannedFault[],
): Promise<void> {
  const failed = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, failed.signal]) };
  const ended = await Promise.allSettled(
    planned.map((fault) =>
      carryOutFault(own, tools, recording, fault).catch((error: unknown) => {
        failed.abort();
        throw error;
      }),
    ),
  );
  const failures = ended.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (failures.length > 0) throw failures.find((error) => !hasCode(error, 'ABORTED')) ?? failures[0];
}

async function carryOutFault(
  ctx: Context,
  tools: DrillTools,
  { recorder, live, scenario }: Recording,
  { call, fault, active, entry }: PlannedFault,
): Promise<void> {
  const { id, targets, title } = entry;
  const write = (phase: FaultRecord['phase']) =>
    recorder.write({ kind: 'fault', t: recorder.now(), id, fault: fault.name, targets, phase, title });
  await sleep(call.atMs, ctx);
  write('injecting');
  await fault.inject(ctx, tools, active);
  write('injected');
  if (call.forMs === undefined) return;
  await sleep(call.forMs, ctx);
  if (call.atMostMs !== undefined) await awaitMeasurements(ctx, live, scenario, call.atMostMs - call.forMs);
  write('healing');
  await healFault(ctx, tools, entry);
  write('healed');
}
