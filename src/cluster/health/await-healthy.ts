// Waits until the cluster is healthy: after every change, around drills, and for `quorate health --wait`.

import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import type { Emit } from '../../core/events.ts';
import { ifPresent } from '../../core/reading.ts';
import { firstLine } from '../../core/text.ts';
import { scaled, type Timeout, unscaled } from '../../core/time/time-factor.ts';
import { sleep, throwIfAborted, waitFor } from '../../core/time/wait.ts';
import { type Fleet, pauseFor, withLeavingMachines } from '../../machines/fleet.ts';
import { CILIUM_START_MS } from '../../node/addons/cilium/start-time.ts';
import { RENEW_BELOW_DAYS } from '../../pki/problems.ts';
import { type ClusterSpec, etcdMachines } from '../../spec/types.ts';
import { adviceFor } from '../advice/advice.ts';
import { expiringCas } from '../certificates/notes.ts';
import { type CheckedCondition, describeConditions, evaluate, lowestCause } from '../findings/condition.ts';
import { type KubeClient, overFewConnections } from '../kube/client.ts';
import { awaitKube } from '../kube/connect.ts';
import { clocksOf } from '../machines/clocks.ts';
import { nodesWithoutNetwork } from '../nodes/without-network.ts';
import { inspectCluster } from '../observe/inspect-cluster.ts';
import { observe } from '../observe/observe.ts';
import { readKubeState } from '../observe/read-kube.ts';
import { EMPTY_OBSERVATION, type Observation } from '../observed.ts';
import type { KubeState } from '../observed-kube.ts';
import { workloadProblems } from '../pods/pod-trouble.ts';
import { clusterView } from '../view/view.ts';
import { CURRENT_STATE_CONDITIONS, HEALTH_CONDITIONS } from './health.ts';
import { lacksOnlyDnsCache, servicesUsable } from './network/service-access.ts';
import { awaitStartup } from './startup/await.ts';

/** Nodes become Ready and DNS serves within seconds of the last step; a busy host takes many times that. */
const DEADLINE_MS = 300_000;
/** The API cannot tell why a machine is missing, so all machines are inspected after this long without progress. */
const API_WAIT_MS = 15_000;
/** Conditions that must hold even while machines are missing. */
const SERVES = ['etcd-quorum', 'etcd-leader', 'endpoint', 'leases'];
const PRESENT: readonly string[] = CURRENT_STATE_CONDITIONS.map(({ id }) => id);
const REPORTED_ONLY: readonly string[] = HEALTH_CONDITIONS.flatMap(({ id, isReportedOnly }) =>
  isReportedOnly ? id : [],
);
/** After a repair, the kubelet retries a sandbox within 15 s, and metrics-server scrapes as often. */
const CONFIRM_PAUSES_MS = [2_000, 4_000, 8_000, 15_000, 25_000];

/** What is waited for, and how. */
export interface HealthWaitOptions {
  /** Shown while waiting. */
  readonly condition?: string;
  /** Milliseconds; default: five minutes, plus CILIUM_START_MS with Cilium. */
  readonly deadlineMs?: Timeout;
  /** See waitFor. */
  readonly stalledMs?: number;
  /** Consecutive healthy checks that are required. */
  readonly successes?: number;
  /**
   * true: while machines are missing, a serving cluster is enough. Nodes also need not be Ready while the user has yet
   * to install the pod network.
   */
  readonly mayMissMachines?: boolean;
  /** true: a condition that could not be decided is waited for too. */
  readonly needsAnswers?: boolean;
  /** true: a failed backup is waited for too, while its machine retries it. */
  readonly awaitsRetries?: boolean;
  /** A fresh observation to use for the first check. */
  readonly seen?: Observation;
  /** Observes the whole cluster. */
  readonly observeCluster?: (ctx: Context, fleet: Fleet) => Promise<Observation>;
}

/** The cluster as last seen. */
export interface Health {
  readonly observed: Observation;
  readonly conditions: readonly CheckedCondition[];
  /** The failed conditions that are being waited for. */
  readonly failed: readonly CheckedCondition[];
  /** Why the wait failed: WAIT_TIMED_OUT, or ETCD_MEMBER_LOST, which waiting cannot fix. */
  readonly problem?: QuorateError;
}

/**
 * Waits for the health conditions. Inspecting a machine costs 0.1 s of CPU, which a starting cluster needs, so only the
 * API is polled while it shows a failed condition. Throws ABORTED.
 */
export async function awaitHealthy(ctx: Context, fleet: Fleet, options: HealthWaitOptions = {}): Promise<Health> {
  const { condition = 'the cluster is healthy', successes = 1, stalledMs, observeCluster = observe } = options;
  const { spec } = fleet;
  const deadlineMs = options.deadlineMs ?? DEADLINE_MS + (spec.networking.cni === 'cilium' ? CILIUM_START_MS : 0);
  const startMs = Date.now();
  let idleSinceMs = startMs;
  let { seen } = options;
  let health: Health | undefined;
  let kube: KubeClient | undefined;
  let offsetMs = 0;
  const hasMoreReadyPods = trackReadyPods();

  const askApi = async (): Promise<string | undefined> => {
    const machines = (await fleet.provider?.status(ctx, withLeavingMachines(spec, fleet.leaving))) ?? [];
    if (machines.some(({ state }) => state !== 'running')) return undefined;
    try {
      const leftMs = startMs + scaled(deadlineMs) - Date.now();
      if (kube === undefined || kube.isBroken())
        kube = await awaitKube(ctx, fleet, unscaled(Math.min(scaled(API_WAIT_MS), leftMs)));
      const state = await readKubeState(overFewConnections(kube), spec);
      if (hasMoreReadyPods(state)) idleSinceMs = Date.now();
      const workloads = isLate() ? await workloadProblems(kube, state.workloads) : {};
      const conditions = HEALTH_CONDITIONS.filter(({ needsKubeOnly }) => needsKubeOnly);
      const takenAtMs = Date.now() + offsetMs;
      const observed = { ...EMPTY_OBSERVATION, takenAtMs, kube: { ...state, addons: {} }, inspection: { workloads } };
      const failed = failing(evaluate(conditions, spec, observed), spec, observed, options);
      return failed.length > 0 ? reasonOf(spec, { observed, failed }) : undefined;
    } catch {
      throwIfAborted(ctx);
      return undefined;
    }
  };
  const isLate = () => Date.now() - startMs > API_WAIT_MS;
  const observeAll = async (): Promise<Health> => {
    const whole = seen ?? (await observeCluster(ctx, fleet));
    seen = undefined;
    offsetMs = clocksOf(whole).offsetMs;
    const judged = await probeHealth(ctx, fleet, whole, options, isLate());
    // To a probe that was aborted at the deadline, every machine looks unreachable.
    throwIfAborted(ctx);
    idleSinceMs = Date.now();
    return judged;
  };
  const probe = async () => {
    const pending = seen === undefined ? await askApi() : undefined;
    if (pending !== undefined && Date.now() - idleSinceMs < pauseFor(fleet, API_WAIT_MS)) {
      health = undefined;
      return pending;
    }
    health = await observeAll();
    refuseLostMembers(spec, health.observed);
    return health.failed.length === 0 || reasonOf(spec, health);
  };
  const own = truthful(ctx, () => health);
  try {
    await waitFor(
      own,
      { condition, deadlineMs, stalledMs, successes, intervalMs: pauseFor(fleet, 500), isFinal },
      probe,
    );
  } catch (error) {
    // The timeout of the whole command is not a health result.
    if (!hasCode(error, 'WAIT_TIMED_OUT', 'ETCD_MEMBER_LOST') || ctx.signal.aborted) throw error;
    const last = health ?? (await observeAll());
    return last.failed.length === 0 ? last : { ...last, problem: error };
  }
  return health ?? observeAll();
}

/** Progress shows only the first line. The error of a timeout has the others too. */
function reasonOf(spec: ClusterSpec, { observed, failed }: Pick<Health, 'observed' | 'failed'>): string {
  const first = lowestCause(failed, spec, observed, HEALTH_CONDITIONS);
  const all = failed.map((one) => describeConditions([one]));
  return all.join() === first ? first : [first, ...all.map((line) => `  ${line}`)].join('\n');
}

/** Compares with the highest count so far, so that a crash loop is not progress. */
function trackReadyPods(): (state: KubeState) => boolean {
  let most: number | undefined;
  return ({ workloads }) => {
    const count = workloads.reduce((sum, { ready }) => sum + ready, 0);
    const before = most ?? count;
    most = Math.max(before, count);
    return count > before;
  };
}

/**
 * Adds the checks of `quorate health` that a change does not wait for, so that its verdict is the same. What they find
 * gets a moment to recover, and is then a result, not an error. Throws ABORTED.
 */
export async function confirmHealth(ctx: Context, fleet: Fleet, health: Health, mayWait: boolean): Promise<Health> {
  if (health.conditions.some((one) => isFailed(one) && PRESENT.includes(one.id) && !REPORTED_ONLY.includes(one.id)))
    return health;
  const pauses = mayWait ? [...CONFIRM_PAUSES_MS] : [];
  const hasWaited = mayWait && (await awaitStartup(ctx, fleet, health.observed));
  const first = hasWaited ? await observe(ctx, fleet) : health.observed;
  for (let seen = first, attempt = 1; ; seen = await observe(ctx, fleet), attempt++) {
    const observed = await inspectCluster(ctx, fleet, seen);
    const conditions = evaluate(HEALTH_CONDITIONS, fleet.spec, observed);
    const failed = conditions.filter((one) => isFailed(one) && PRESENT.includes(one.id));
    // One failed request must not decide the exit code.
    const mayRepeat = attempt === 1 && Object.keys(observed.inspection?.errors ?? {}).length > 0;
    const pauseMs = pauses.shift() ?? (mayRepeat ? 0 : undefined);
    if (failed.length === 0 || pauseMs === undefined) return { observed, conditions, failed };
    if (seen === first)
      ctx.emit('note', { text: `waiting for: ${firstLine(reasonOf(fleet.spec, { observed, failed }))}` });
    await sleep(scaled(pauseMs), ctx);
  }
}

/** Services are tested only once nothing else fails. `isLate`: also report why pods do not run. */
async function probeHealth(
  ctx: Context,
  fleet: Fleet,
  whole: Observation,
  options: HealthWaitOptions,
  isLate: boolean,
): Promise<Health> {
  const isPartial = Object.values(whole.machines).some(({ facts }) => facts === undefined);
  const wanted = isPartial && options.mayMissMachines ? SERVES : PRESENT;
  const retried = HEALTH_CONDITIONS.filter(({ isRetried }) => options.awaitsRetries && isRetried?.(fleet.spec, whole));
  const isAwaited = ({ id }: CheckedCondition) => wanted.includes(id) || retried.some((one) => one.id === id);
  const healthOf = (observed: Observation): Health => {
    const conditions = evaluate(HEALTH_CONDITIONS, fleet.spec, observed);
    const open = options.needsAnswers ? conditions.filter(({ unchecked }) => unchecked) : [];
    const found = failing(conditions, fleet.spec, observed, options);
    const failed = (found.length > 0 ? found : open).filter(isAwaited);
    return { observed, conditions, failed };
  };
  const health = healthOf(whole);
  if (whole.inspection !== undefined) return health;
  if (health.failed.length > 0)
    return isLate ? healthOf(await inspectCluster(ctx, fleet, whole, ['workloads'])) : health;
  return wanted === PRESENT ? healthOf(await inspectCluster(ctx, fleet, whole, ['services'])) : health;
}

function failing(
  conditions: readonly CheckedCondition[],
  spec: ClusterSpec,
  observed: Observation,
  { mayMissMachines }: HealthWaitOptions,
): readonly CheckedCondition[] {
  return conditions.filter(
    (one) => isFailed(one) && !(mayMissMachines && (REPORTED_ONLY.includes(one.id) || isForOwner(spec, one, observed))),
  );
}

/** The wait can end while conditions still fail, such as a stopped machine. That must not be shown as healthy. */
function truthful(ctx: Context, last: () => Health | undefined): Context {
  const emit: Emit = (code, data) => {
    const failed = last()?.conditions.filter(isFailed) ?? [];
    const isFalse = code === 'condition.changed' && 'state' in data && data.state === 'ok' && failed.length > 0;
    ctx.emit(code, isFalse ? { ...data, state: 'skipped', detail: describeConditions(failed) } : data);
  };
  return { ...ctx, emit };
}

/** What the cluster's owner installs after `quorate up`: a pod network, or a DNS cache on each node. */
function isForOwner(spec: ClusterSpec, { id }: CheckedCondition, observed: Observation): boolean {
  if (id === servicesUsable.id) return lacksOnlyDnsCache(observed);
  // Only a rotation helps, and its first stage ends with this wait.
  if (id === 'certificates') return expiringCas(spec, observed, RENEW_BELOW_DAYS).length > 0;
  return id === 'nodes' && nodesWithoutNetwork(spec, ifPresent(observed.kube)?.nodes).length > 0;
}

const isFinal = (error: unknown): boolean => hasCode(error, 'ETCD_MEMBER_LOST');
const isFailed = ({ state }: CheckedCondition): boolean => state === 'failed';

/**
 * A member must never rejoin empty under its old identity: Raft assumes that its votes and log entries are durable.
 * Throws ETCD_MEMBER_LOST.
 */
export function refuseLostMembers(spec: ClusterSpec, observed: Observation): void {
  for (const { name } of etcdMachines(spec)) {
    const { stage, member, facts } = clusterView(spec, observed).machine(name);
    if (stage !== 'lost' || member === undefined) continue;
    // Without facts, the whole machine is lost, not only its etcd data.
    const command =
      facts === undefined ? `quorate machine replace ${name}` : adviceFor(spec).replaceMember(name).command;
    throw new QuorateError('ETCD_MEMBER_LOST', `${name} is an etcd member (${member.id}), but its data is gone`, {
      hint: `replace the member: ${command}`,
      data: { machine: name, member: member.id },
    });
  }
}
