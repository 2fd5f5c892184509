// What the fence watcher does about one node. Pure.

import type { Progress } from '../change/fencing/records.ts';
import { hasLostPower, isOff, type PowerReading } from '../change/fencing/switching.ts';
import { wrongDeviceHint } from '../change/fencing/wrong-devices.ts';
import { mayDisrupt, type QuorumView } from '../cluster/etcd/quorum.ts';
import { abbreviateNames } from '../core/text.ts';
import { formatDuration } from '../core/time/wait.ts';
import type { Fault } from './faults.ts';
import type { Lateness } from './lateness.ts';
import type { Vitals } from './vitals.ts';

/** A machine that fails again after this many restarts needs a person. */
const MAX_RESTARTS = 3;
/** A device that fails to switch this machine may switch another one each time. */
const MAX_FAILURES = 5;
const RESTARTS_WINDOW_MS = 24 * 3_600_000;
/** One control plane may have lost its own link. */
const WITNESSES = 2;

export interface WatchedNode {
  readonly name: string;
  readonly zone?: string;
  readonly isWorker: boolean;
  readonly isReady: boolean;
  /** For how long this watcher has seen it unreachable, without a gap. */
  readonly unreachableMs?: number;
  /** A trusted device has reported "off" during this outage, so `afterMs` does not apply. */
  readonly isSeenOff?: boolean;
  /** Undefined while its kubelet renews its Lease in time. */
  readonly lateness?: Lateness;
  /** A trusted device that measures power has reported "off" since the node is late. */
  readonly isOffWhileLate?: boolean;
  readonly fault?: Fault;
  readonly bootId: string;
  /** When a watcher saw it back from a boot that nobody had planned. */
  readonly unplannedBootMs?: number;
  /** When its fence devices were last unreachable for long, during this outage of the node. */
  readonly devicesDownMs?: number;
  /** When a watcher asked it for a clean reboot, if it has not been Ready since. */
  readonly rebootMs?: number;
  readonly isCordoned: boolean;
  readonly isFenced: boolean;
  /** The boot ID at which quorate fenced it. */
  readonly fencedBoot?: string;
  /** Its kubelet has announced a shutdown since the last boot. */
  readonly wasShutDown: boolean;
  /** What quorate can do with its power. */
  readonly control: 'none' | 'untrusted' | 'off' | 'off-and-on';
  /** Why some of its devices are never used. */
  readonly whyWrong?: string;
  readonly progress?: Progress;
  /** The reasons for refusals that have been reported since it was last Ready. */
  readonly refused: readonly string[];
}

/** What the watcher reads from the API in each round. The read needs etcd's quorum. */
export interface Situation {
  readonly nowMs: number;
  readonly afterMs: number;
  /** The time that a machine may need from power-on to Ready. */
  readonly bootMs: number;
  readonly nodes: readonly WatchedNode[];
}

/** What the watcher learns from machines and devices, once it suspects a node. */
export interface ProbeResults {
  /** Why the watcher may be on the minority side of a partition. */
  readonly noQuorum?: string;
  readonly otherRun?: string;
  /** Without voters if the node has no etcd member. */
  readonly votes: QuorumView;
  readonly signs: readonly string[];
  /** Only in brief evidence, which never allows a power cut: the control planes whose probe got no reply. */
  readonly witnesses?: number;
  /** When its kubelet last renewed its Lease. */
  readonly heartbeatMs?: number;
  /** From the first trusted switch that responds. */
  readonly power: PowerReading;
  /** Of a node that is NotReady for too long, if a login works. */
  readonly vitals?: Vitals;
}

export type RefusalReason =
  | 'alive'
  | 'attempts'
  | 'booting'
  | 'busy'
  | 'cordoned'
  | 'device'
  | 'failed'
  | 'fenced'
  | 'gave-up'
  | 'no-device'
  | 'no-quorum'
  | 'not-back'
  | 'one-at-a-time'
  | 'other-run'
  | 'shared-fault'
  | 'stopped'
  | 'too-many'
  | 'untrusted'
  | 'voter'
  | 'wrong-device';

/** After these refusals, only a person can fence the node. */
export const NEEDS_PERSON: ReadonlySet<string> = new Set<RefusalReason>([
  'attempts',
  'device',
  'failed',
  'gave-up',
  'no-device',
  'untrusted',
  'wrong-device',
]);

export interface Refusal {
  readonly action: 'refuse';
  readonly reason: RefusalReason;
  readonly why: string;
}

/** Switch off, then taint. */
export interface Fence {
  readonly action: 'fence';
  readonly restarts: boolean;
  /** Another watcher has cut the power, and has already counted the restart. */
  readonly isCounted: boolean;
  /** No wait has passed, so the device is not told to switch: the machine may be starting again. */
  readonly isFoundOff?: boolean;
}

/** reboot: without a power cut. start: switch on. close: forget the progress. */
export type Action = Fence | { readonly action: 'reboot' | 'start' | 'unfence' | 'close' };

/** check: decide again with evidence. */
export type Decision =
  Action | Refusal | { readonly action: 'wait' } | { readonly action: 'check'; readonly isBrief?: boolean };

export function isAction(decision: Decision): decision is Action {
  return !['wait', 'check', 'refuse'].includes(decision.action);
}

/** A node that was cordoned, fenced or shut down is no sign of a wider outage. */
export function isDownOnPurpose({ isCordoned, isFenced, wasShutDown, refused }: WatchedNode): boolean {
  return isCordoned || isFenced || wasShutDown || refused.includes('stopped');
}

const refuse = (reason: RefusalReason, why: string): Refusal => ({ action: 'refuse', reason, why });
const WAIT: Decision = { action: 'wait' };
const CLOSE: Decision = { action: 'close' };
const STOPPED = refuse('stopped', 'somebody has shut it down');

/** Without `evidence`, it never returns an action. */
export function decide(situation: Situation, node: WatchedNode, evidence?: ProbeResults): Decision {
  if (evidence?.witnesses !== undefined) return fenceWithoutWait(situation, node, evidence);
  if (evidence === undefined && maySkipWait(situation, node)) return { action: 'check', isBrief: true };
  return decideByTimers(situation, node, evidence);
}

/**
 * Decides as if the node had been unreachable for `afterMs`. That wait only prevents a needless power cut, so a machine
 * that is already off skips it. All other conditions still apply.
 */
function asIfLost(situation: Situation, node: WatchedNode, evidence?: ProbeResults): Decision {
  const lost = { ...node, unreachableMs: situation.afterMs };
  const nodes = situation.nodes.map((other) => (other.name === node.name ? lost : other));
  return decideByTimers({ ...situation, nodes }, lost, evidence);
}

function maySkipWait(situation: Situation, node: WatchedNode): boolean {
  const { isOffWhileLate, lateness, fault, progress } = node;
  if (!isOffWhileLate || lateness === undefined || lateness === 'shared') return false;
  if (isLost(situation, node) || fault !== undefined || isInProgress(progress)) return false;
  return asIfLost(situation, node).action === 'check';
}

function fenceWithoutWait(situation: Situation, node: WatchedNode, evidence: ProbeResults): Decision {
  const { power, witnesses = 0 } = evidence;
  if (!hasLostPower(power)) return WAIT;
  const found = signsOfLife(node, evidence);
  if (found.length > 0) return refuse('alive', `its fence device reports "off", but ${found.join('; ')}`);
  if (!maySkipWait(situation, node) || node.lateness !== 'alone' || witnesses < WITNESSES) return WAIT;
  const decision = asIfLost(situation, node, evidence);
  return decision.action === 'fence' ? { ...decision, isFoundOff: true } : decision;
}

function decideByTimers(situation: Situation, node: WatchedNode, evidence?: ProbeResults): Decision {
  // If the power has returned, the shorter wait for a machine that is off no longer applies.
  if (node.isSeenOff && evidence !== undefined && evidence.power !== 'off')
    return decideByTimers(situation, { ...node, isSeenOff: false }, evidence);
  const next = nextStep(situation, node);
  if (typeof next !== 'function') return next;
  if (node.isCordoned) return refuse('cordoned', 'it is cordoned, so somebody is working on it');
  if (evidence === undefined) return { action: 'check' };
  if (evidence.noQuorum !== undefined) return refuse('no-quorum', evidence.noQuorum);
  if (evidence.otherRun !== undefined) return refuse('other-run', evidence.otherRun);
  return next(evidence);
}

type Step = Decision | ((evidence: ProbeResults) => Decision);

export const isInProgress = (progress?: Progress): progress is Progress =>
  progress !== undefined && progress.phase !== 'finished';

function isLost({ afterMs }: Situation, { unreachableMs, isSeenOff = false }: WatchedNode): boolean {
  return unreachableMs !== undefined && (isSeenOff || unreachableMs >= afterMs);
}

function nextStep(situation: Situation, node: WatchedNode): Step {
  const { progress } = node;
  if (isInProgress(progress)) {
    if (node.fencedBoot === progress.bootId) return afterFence(situation, node, progress);
    // Somebody has removed the taint, or has started the machine.
    if (progress.phase === 'awaiting-boot' || progress.bootId !== node.bootId) return () => CLOSE;
    // A node stays Ready for a while after its power is cut.
    if (!isLost(situation, node)) return ({ signs }) => (signs.length > 0 ? CLOSE : WAIT);
  }
  if (!isLost(situation, node) && node.fault === undefined) return WAIT;
  return whyNotFence(situation, node) ?? ((evidence) => fenceOrRefuse(situation, node, evidence));
}

function afterFence({ nowMs, bootMs }: Situation, node: WatchedNode, { phase, restarts, bootId, at }: Progress): Step {
  if (node.isReady && node.bootId !== bootId) return () => ({ action: 'unfence' });
  // The watcher taints only after `powered-off`. An earlier taint is from a person, who may work on the machine.
  if (!restarts || phase === 'powering-off') return WAIT;
  if (phase === 'powered-off') return ({ power }) => whyNotSwitch(power) ?? { action: 'start' };
  if (nowMs - Date.parse(at) < bootMs) return WAIT;
  return refuse('not-back', `it is not Ready with a new boot ID after ${formatDuration(bootMs)}, and stays fenced`);
}

function whyNotFence(situation: Situation, node: WatchedNode): Refusal | undefined {
  const { nodes } = situation;
  if (node.isFenced) return refuse('fenced', 'somebody else has fenced it');
  if (node.isCordoned) return undefined;
  if (node.wasShutDown) return STOPPED;
  if (node.control === 'none') return refuse('no-device', 'cluster.yaml has no fence device for it');
  if (node.control === 'untrusted' && node.whyWrong !== undefined)
    return refuse('wrong-device', `${node.whyWrong}; ${wrongDeviceHint(node.name)}`);
  if (node.control === 'untrusted')
    return refuse('untrusted', 'its fence device has not lately reported "on" while the node was Ready');
  if (!isLost(situation, node)) return whyNotStopRunning(situation, node);
  const tooMany = whyTooMany(nodes);
  if (tooMany !== undefined) return refuse('too-many', `${tooMany}, which points to the network`);
  // The machines of a lost zone cannot return, so they do not wait for each other.
  const isInZone = ({ zone }: WatchedNode) => zone !== undefined && zone === node.zone;
  const others = hasZones(nodes) ? nodes.filter((other) => !isInZone(other)) : nodes;
  return whyWaitFor(situation, others);
}

/** A machine that answers may still serve, so it is switched off only while it is the only one in trouble. */
function whyNotStopRunning(situation: Situation, { fault }: WatchedNode): Refusal | undefined {
  if (fault === undefined || fault.sharedWith.length === 0) return whyWaitFor(situation, situation.nodes);
  return refuse('shared-fault', `${fault.why}, but ${abbreviateNames(fault.sharedWith)} had a fault at the same time`);
}

function whyWaitFor({ nowMs, bootMs }: Situation, others: readonly WatchedNode[]): Refusal | undefined {
  const restarting = others.find(
    ({ progress, isFenced, isCordoned }) =>
      isFenced &&
      !isCordoned &&
      isInProgress(progress) &&
      progress.restarts &&
      nowMs - Date.parse(progress.at) < bootMs,
  );
  return restarting && refuse('one-at-a-time', `${restarting.name} has not returned yet`);
}

function fenceOrRefuse(situation: Situation, node: WatchedNode, evidence: ProbeResults): Decision {
  const { name, progress } = node;
  const { signs, votes, power } = evidence;
  if (signs.length > 0 && isInProgress(progress)) return CLOSE;
  const { allowed, reason } = mayDisrupt(votes, { kind: 'restart', machine: name });
  if (!allowed) return refuse('voter', `the quorum needs its vote: ${reason}`);
  const instead =
    whyRebooting(situation, node, evidence) ??
    whyAlive(situation, node, evidence) ??
    whyNotSwitch(power) ??
    whyBooting(situation, node, evidence) ??
    insteadOfPowerCut(situation, node, evidence);
  if (instead !== undefined) return instead;
  if (isOff(power) && isInProgress(progress))
    return { action: 'fence', restarts: progress.restarts, isCounted: progress.phase === 'powered-off' };
  // A machine that is found off may be under repair, so it stays off.
  const restarts = node.control === 'off-and-on' && power !== 'off';
  if (!isOff(power) && recentFailures(node, situation.nowMs).length >= MAX_FAILURES)
    return refuse('attempts', `${MAX_FAILURES} attempts to switch it off have failed within a day`);
  const tooManyRestarts = restarts && node.rebootMs === undefined ? whyNoMoreRestarts(situation, node) : undefined;
  return tooManyRestarts ?? { action: 'fence', restarts, isCounted: false };
}

function whyNoMoreRestarts({ nowMs }: Situation, { progress, refused }: WatchedNode): Refusal | undefined {
  if (recentRestarts(progress, nowMs).length < MAX_RESTARTS && !refused.includes('gave-up')) return undefined;
  return refuse('gave-up', `it has failed again after ${MAX_RESTARTS} restarts within a day`);
}

function whyRebooting({ nowMs, bootMs }: Situation, node: WatchedNode, { power }: ProbeResults): Refusal | undefined {
  const { rebootMs = -Infinity, fault } = node;
  if (nowMs - rebootMs >= bootMs || fault?.kind === 'disk' || isOff(power)) return undefined;
  return refuse('booting', `it was asked to reboot, so it gets ${formatDuration(bootMs)} to boot`);
}

/** For a NotReady node whose machine runs. Its containers may run too, and a power cut loses their unsynced writes. */
function insteadOfPowerCut(situation: Situation, node: WatchedNode, evidence: ProbeResults): Decision | undefined {
  const { bootMs } = situation;
  const { fault, unreachableMs, rebootMs } = node;
  const { vitals } = evidence;
  const renewsLease = unreachableMs === undefined;
  const runs = renewsLease || vitals !== undefined || signsOfLife(node, evidence).length > 0;
  if (fault?.kind !== 'not-ready' || !runs) return undefined;
  const grace = `so it gets ${formatDuration(bootMs)}`;
  if (vitals === undefined) {
    if (rebootMs !== undefined || fault.overdueMs >= bootMs) return undefined;
    return refuse('alive', `it runs but accepts no login, as a busy or booting machine can, ${grace} more`);
  }
  if (vitals.uptimeMs < bootMs)
    return refuse('booting', `it booted ${formatDuration(vitals.uptimeMs)} ago, ${grace} to become Ready`);
  if (renewsLease && vitals.overload !== undefined)
    return refuse('busy', `it is NotReady under ${vitals.overload}, and its kubelet renews its Lease`);
  return rebootMs === undefined ? (whyNoMoreRestarts(situation, node) ?? { action: 'reboot' }) : undefined;
}

function signsOfLife(node: WatchedNode, { signs, votes }: ProbeResults): readonly string[] {
  const isVoting = votes.voters.some(({ name, up }) => name === node.name && up);
  return isVoting ? [...signs, 'its etcd member votes'] : signs;
}

function whyAlive(situation: Situation, node: WatchedNode, evidence: ProbeResults): Refusal | undefined {
  const found = signsOfLife(node, evidence);
  if (found.length === 0) return undefined;
  if (node.fault === undefined) return refuse('alive', `it still answers: ${found.join('; ')}`);
  if (isOff(evidence.power)) return refuse('untrusted', `its fence device reports "off", but ${found.join('; ')}`);
  return whyNotStopRunning(situation, node);
}

function whyNotSwitch(power: PowerReading): Refusal | undefined {
  if (typeof power === 'object') return refuse('device', power.error);
  return power === 'stopped' ? STOPPED : undefined;
}

/** A server in POST looks like one that hangs. Only its devices and peers show that the power has just returned. */
function whyBooting(
  { nodes, nowMs, bootMs }: Situation,
  node: WatchedNode,
  evidence: ProbeResults,
): Refusal | undefined {
  const { power, heartbeatMs = 0 } = evidence;
  if (isOff(power)) return undefined;
  const isRecent = (ms = -Infinity) => nowMs - ms < bootMs;
  const grace = `so it gets ${formatDuration(bootMs)} to boot`;
  if (isRecent(node.devicesDownMs)) return refuse('booting', `its fence device is back from an outage, ${grace}`);
  const peer = nodes.find(
    ({ name, unplannedBootMs = -Infinity }) =>
      name !== node.name && unplannedBootMs > heartbeatMs && isRecent(unplannedBootMs),
  );
  return peer && refuse('booting', `${peer.name} has just booted, as after a power cut, ${grace}`);
}

const hasZones = (nodes: readonly WatchedNode[]): boolean => new Set(nodes.flatMap(({ zone }) => zone ?? [])).size > 1;

/** Workers are also counted alone: otherwise a zone's control plane would raise the limit for lost workers. */
function whyTooMany(nodes: readonly WatchedNode[]): string | undefined {
  const workers = nodes.filter(({ isWorker }) => isWorker);
  for (const [noun, group] of [['workers', workers] as const, ['nodes', nodes] as const]) {
    const unreachable = group.filter(({ unreachableMs }) => unreachableMs !== undefined);
    const lost = unreachable.filter((node) => !isDownOnPurpose(node)).length;
    if (lost <= 1) continue;
    if (unreachable.length === group.length) return `all ${group.length} ${noun} are unreachable`;
    const sizes = new Map<string, number>();
    for (const { zone } of hasZones(nodes) ? group : [])
      if (zone !== undefined) sizes.set(zone, (sizes.get(zone) ?? 0) + 1);
    if (lost > Math.max(...sizes.values())) return `${lost} ${noun} are unreachable, more than one zone has`;
  }
  return undefined;
}

const recent = (nowMs: number, times: readonly number[] = []) => times.filter((ms) => nowMs - ms < RESTARTS_WINDOW_MS);

export function recentRestarts(progress: Progress | undefined, nowMs: number): number[] {
  return recent(nowMs, progress?.attemptsMs);
}

export function recentFailures({ progress, bootId }: WatchedNode, nowMs: number): number[] {
  return progress?.bootId === bootId ? recent(nowMs, progress.failuresMs) : [];
}
