// What the fence watcher does about one node. All its safety rules are here. Pure.
import { mayDisrupt, type QuorumView } from '../../cluster/quorum.ts';
import { formatDuration } from '../../core/wait.ts';
import type { Power } from './power.ts';
import type { Progress } from './records.ts';

/** A machine that fails again after this many fences needs a person. */
export const MAX_ATTEMPTS = 3;
export const ATTEMPTS_WINDOW_MS = 24 * 3_600_000;
/** Servers may test their memory for ten minutes. */
export const RETURN_MS = 15 * 60_000;

export interface WatchedNode {
  readonly name: string;
  readonly zone?: string;
  readonly isWorker: boolean;
  readonly isReady: boolean;
  /** For how long this watcher has seen it unreachable, without a gap. */
  readonly unreachableMs?: number;
  readonly bootId: string;
  readonly isCordoned: boolean;
  readonly isFenced: boolean;
  /** If quorate has fenced it. */
  readonly fencedBoot?: string;
  /** Its kubelet has announced the end of this boot. */
  readonly wasShutDown: boolean;
  /** What quorate can do with its power. */
  readonly control: 'none' | 'off' | 'off-and-on';
  readonly progress?: Progress;
  /** What has been reported since it was last Ready. */
  readonly refused: readonly string[];
}

/** From a read of the API, which needs etcd's quorum. */
export interface Situation {
  readonly nowMs: number;
  readonly afterMs: number;
  readonly nodes: readonly WatchedNode[];
}

/** What takes commands to find out. */
export interface Evidence {
  /** Why the watcher cannot be sure to act with a majority. */
  readonly noQuorum?: string;
  readonly otherRun?: string;
  /** Without voters if the node has no etcd member. */
  readonly votes: QuorumView;
  readonly signs: readonly string[];
  readonly power: Power | { readonly error: string };
}

export type RefusalReason =
  | 'alive'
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
  | 'stopped'
  | 'too-many'
  | 'voter';

export interface Refusal {
  readonly action: 'refuse';
  readonly reason: RefusalReason;
  readonly why: string;
}

/** fence: switch off, then taint. start: switch on if `restarts`. close: forget the progress. */
export type Action =
  | { readonly action: 'fence'; readonly restarts: boolean; readonly isAttempt: boolean }
  | { readonly action: 'start' | 'unfence' | 'close' };

/** check: decide again with evidence. */
export type Decision = Action | Refusal | { readonly action: 'wait' } | { readonly action: 'check' };

export function isAction(decision: Decision): decision is Action {
  return !['wait', 'check', 'refuse'].includes(decision.action);
}

const WAIT: Decision = { action: 'wait' };
const refuse = (reason: RefusalReason, why: string): Refusal => ({ action: 'refuse', reason, why });

/** Without `evidence`, it never returns an action. */
export function decide(situation: Situation, node: WatchedNode, evidence?: Evidence): Decision {
  const next = nextStep(situation, node);
  if (typeof next !== 'function') return next;
  if (node.isCordoned) return refuse('cordoned', 'it is cordoned, so somebody is working on it');
  if (evidence === undefined) return { action: 'check' };
  if (evidence.noQuorum !== undefined) return refuse('no-quorum', evidence.noQuorum);
  if (evidence.otherRun !== undefined) return refuse('other-run', evidence.otherRun);
  return next(evidence);
}

type Step = Decision | ((evidence: Evidence) => Decision);

function nextStep(situation: Situation, node: WatchedNode): Step {
  const { progress, unreachableMs } = node;
  if (progress?.step !== undefined && node.fencedBoot === progress.bootId) return afterFence(situation, node, progress);
  // Somebody has removed the taint.
  if (progress?.step === 'boot') return () => ({ action: 'close' });
  // A node stays Ready for a while after its power is cut.
  if (progress?.step === 'off' && unreachableMs === undefined)
    return ({ signs }) => (signs.length > 0 ? { action: 'close' } : WAIT);
  if (unreachableMs === undefined || unreachableMs < situation.afterMs) return WAIT;
  return whyNotFence(situation, node) ?? ((evidence) => fenceOrRefuse(situation, node, evidence));
}

function afterFence({ nowMs }: Situation, node: WatchedNode, { step, restarts, bootId, at }: Progress): Step {
  if (node.isReady && node.bootId !== bootId) return () => ({ action: 'unfence' });
  if (step === 'off') return ({ power }) => (restarts && whyNotSwitch(power)) || { action: 'start' };
  if (!restarts || nowMs - Date.parse(at) < RETURN_MS) return WAIT;
  return refuse('not-back', `it is not Ready with a new boot ID after ${formatDuration(RETURN_MS)}, and stays fenced`);
}

const STOPPED = refuse('stopped', 'somebody has shut it down');

function whyNotFence({ nodes, nowMs }: Situation, node: WatchedNode): Refusal | undefined {
  if (node.isFenced) return refuse('fenced', 'somebody else has fenced it');
  if (node.wasShutDown && !node.isCordoned) return STOPPED;
  if (node.control === 'none') return refuse('no-device', 'cluster.yaml has no fence device for it');
  const tooMany = whyTooMany(nodes);
  if (tooMany !== undefined) return refuse('too-many', `${tooMany}, which points to the network`);
  const busy = nodes.find((other) => other.name !== node.name && isInProgress(other.progress, nowMs));
  return busy && refuse('one-at-a-time', `${busy.name} has not returned yet`);
}

function fenceOrRefuse({ nowMs }: Situation, node: WatchedNode, { signs, votes, power }: Evidence): Decision {
  const { name, progress } = node;
  if (signs.length > 0 && progress?.step === 'off') return { action: 'close' };
  if (signs.length > 0) return refuse('alive', `it still answers: ${signs.join('; ')}`);
  const { allowed, reason } = mayDisrupt(votes, { kind: 'restart', machine: name });
  if (!allowed) return refuse('voter', `the quorum needs its vote: ${reason}`);
  if (votes.voters.some((voter) => voter.name === name && voter.up)) return refuse('alive', 'its etcd member votes');
  const refusal = whyNotSwitch(power);
  if (refusal !== undefined) return refusal;
  const isOff = power === 'off' || power === 'crashed';
  if (isOff && progress?.step === 'off' && progress.bootId === node.bootId)
    return { action: 'fence', restarts: progress.restarts, isAttempt: false };
  if (recentAttempts(progress, nowMs).length >= MAX_ATTEMPTS || node.refused.includes('gave-up'))
    return refuse('gave-up', `it has failed again after ${MAX_ATTEMPTS} attempts within a day`);
  // A machine that is found off may be under repair, so it stays off.
  return { action: 'fence', restarts: node.control === 'off-and-on' && power !== 'off', isAttempt: true };
}

function whyNotSwitch(power: Evidence['power']): Refusal | undefined {
  if (typeof power === 'object') return refuse('device', power.error);
  return power === 'stopped' ? STOPPED : undefined;
}

/** Workers are also counted alone, because a zone's control plane would make room for a worker of another zone. */
function whyTooMany(nodes: readonly WatchedNode[]): string | undefined {
  const workers = nodes.filter(({ isWorker }) => isWorker);
  const hasZones = new Set(nodes.flatMap(({ zone }) => zone ?? [])).size > 1;
  for (const [noun, group] of [['workers', workers] as const, ['nodes', nodes] as const]) {
    const lost = group.filter(({ unreachableMs }) => unreachableMs !== undefined).length;
    if (lost <= 1) continue;
    if (lost === group.length) return `all ${lost} ${noun} are unreachable`;
    const sizes = new Map<string, number>();
    for (const { zone } of hasZones ? group : []) if (zone !== undefined) sizes.set(zone, (sizes.get(zone) ?? 0) + 1);
    if (lost > Math.max(...sizes.values())) return `${lost} ${noun} are unreachable, more than one zone has`;
  }
  return undefined;
}

function isInProgress(progress: Progress | undefined, nowMs: number): boolean {
  const isMoving = progress?.step === 'off' || (progress?.step === 'boot' && progress.restarts);
  return isMoving && nowMs - Date.parse(progress.at) < RETURN_MS;
}

function recentAttempts(progress: Progress | undefined, nowMs: number): readonly number[] {
  return (progress?.attemptsMs ?? []).filter((ms) => nowMs - ms < ATTEMPTS_WINDOW_MS);
}

/** What is recorded before the power is switched off. */
export function progressBefore(
  { nowMs }: Situation,
  { progress, bootId }: WatchedNode,
  { restarts, isAttempt }: Extract<Action, { action: 'fence' }>,
): Omit<Progress, 'at'> {
  return {
    step: 'off',
    bootId,
    restarts,
    attemptsMs: [...recentAttempts(progress, nowMs), ...(isAttempt ? [nowMs] : [])],
  };
}
