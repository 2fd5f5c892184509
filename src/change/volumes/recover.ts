// Makes the API agree with the disks: each claim gets the newest copy of its local volume, on the node that has it.
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { deletePod, hasEnded } from '../../cluster/pods/pods.ts';
import { readVolumes } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { isOfMove, type MachineProblem } from './copies.ts';
import { hasOtherHome, isLocalPathVolume, type Located, locateVolumes, newestOf } from './locate.ts';
import { readTargetNode, rebind, replacementOf } from './move/rebind.ts';
import { removeMove, writeMove } from './move/record.ts';
import { usesVolumes } from './move/users.ts';
import { type Obstacle, obstacleOf, olderCopyTexts, RECOVER_COMMAND } from './newest.ts';
import { clearLeftovers, expireMoved, putInPlace } from './put-in-place.ts';

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

export interface VolumeOutcome {
  /** `namespace/name` */
  readonly claim: string;
  readonly volume: string;
  /** recovered: its pods can start. cleared: only leftovers of a move have gone. waiting: `text` says for what. */
  readonly result: 'recovered' | 'cleared' | 'waiting' | 'gone';
  /** The node with the newest copy. */
  readonly machine?: string;
  readonly text: string;
}

export interface Recovery {
  /** Volumes that were in order are left out. */
  readonly volumes: readonly VolumeOutcome[];
  readonly problems: readonly MachineProblem[];
}

export interface RecoverOptions {
  /** By the name of the PersistentVolume. Default: all. */
  readonly only?: (name: string) => boolean;
  readonly unreachable?: readonly string[];
}

/** Only under the operator lock. A volume that fails holds back no other. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function recoverVolumes(
  ctx: Context,
  tools: Tools,
  { only = () => true, unreachable }: RecoverOptions = {},
): Promise<Recovery> {
  const kube = await tools.kube(ctx);
  // The provisioner may be deleting a Released volume.
  const claimed = (await readVolumes(kube)).filter(
    (one) => isLocalPathVolume(one) && one.phase !== 'Released' && only(one.name),
  );
  const { volumes, others, problems } = await locateVolumes(ctx, tools.fleet, kube, claimed, unreachable);
  const outcomes: VolumeOutcome[] = [];
  const attempt = async (located: Located, work: typeof recover) => {
    const outcome = await work(ctx, tools, located).catch((error: unknown) => failureOf(ctx, error));
    const { claim, name: volume } = located.volume;
    const machine = located.home?.machine;
    if (outcome) outcomes.push({ claim, volume, machine, ...outcome, text: `claim ${claim} ${outcome.text}` });
  };
  // Volumes that a move has only set aside come first. They follow their pod's other volumes to the target, and only
  // the leftovers of those volumes show that target.
  const rank = (one: Located) => Number(newestOf(one)?.state !== 'aside');
  for (const one of volumes.toSorted((a, b) => rank(a) - rank(b))) await attempt(one, recover);
  for (const one of others.filter(({ volume }) => only(volume.name))) await attempt(one, clearUnclaimed);
  return escapeControlCharacters({ volumes: outcomes, problems });
}

type Outcome = Pick<VolumeOutcome, 'result' | 'text'> | undefined;

const CLEARED: Outcome = { result: 'cleared', text: 'has no leftovers of its interrupted move any more' };

function failureOf(ctx: Context, error: unknown): Outcome {
  throwIfAborted(ctx);
  if (hasCode(error, 'API_UNREACHABLE')) throw error;
  const fix = (hasCode(error, 'COMMAND_FAILED') && error.hint) || 'remove the cause';
  return waiting({ why: firstLine(messageOf(error)), fix });
}

function waiting({ why, fix }: Obstacle): Outcome {
  return { result: 'waiting', text: `is not recovered: ${why}; ${fix}; then run: ${RECOVER_COMMAND}` };
}

async function recover(ctx: Context, tools: Tools, located: Located): Promise<Outcome> {
  const { verdict, copies, pinnedTo, home } = located;
  // Its node has joined by hand and cannot be asked, or has left with the volume.
  if (pinnedTo === undefined && copies.length === 0) return undefined;
  if (verdict.kind === 'gone')
    return { result: 'gone', text: ['has no newest copy on any node', ...olderCopyTexts(copies)].join('; ') };
  if (verdict.kind !== 'found') {
    // Nothing suggests that the volume is anywhere but on its node, which is only down.
    const isDown = verdict.kind === 'unknown' && verdict.unseen.some(({ machine }) => machine === pinnedTo);
    if (isDown && copies.length === 0) return undefined;
    return waiting(obstacleOf(verdict));
  }
  const { state } = verdict.newest;
  const hasMoved = hasOtherHome(located);
  if (state === 'live' && !hasMoved && !copies.some(isOfMove)) return undefined;
  await putInPlace(ctx, tools.fleet, located);
  if (hasMoved) await bindAtHome(ctx, tools, located);
  await deleteMisplacedPods(await tools.kube(ctx), located);
  await clearLeftovers(ctx, tools.fleet, located);
  const machine = home?.machine;
  if (state === 'kept')
    return { result: 'recovered', text: `has its data back on ${machine}, as it was when the claim was deleted` };
  if (state === 'aside')
    return { result: 'recovered', text: `has its data back on ${machine}, after an interrupted move` };
  return hasMoved ? { result: 'recovered', text: `has moved to ${machine}, and is bound there` } : CLEARED;
}

async function bindAtHome(ctx: Context, tools: Tools, { volume, home }: Located): Promise<void> {
  const { machine = '', path = '' } = home ?? {};
  const kube = await tools.kube(ctx);
  const found = await unlessMissing(kube.get('PersistentVolume', { name: volume.name }));
  if (found === undefined) return;
  const replacement = replacementOf(found, await readTargetNode(kube, machine), path);
  // The record has the PersistentVolume while the API does not.
  const move = { source: volume.pins[0] ?? machine, target: machine, replacements: [replacement] };
  const entry = { ...move, volumes: [{ ...volume, path: volume.path ?? path, targetPath: path, bytes: 0, inodes: 0 }] };
  await writeMove(kube, entry);
  await rebind(ctx, tools, replacement);
  await removeMove(kube, entry);
}

/** A pod never changes its node. */
async function deleteMisplacedPods(kube: KubeClient, { volume, home }: Located): Promise<void> {
  const { items } = await kube.list('Pod', { namespace: volume.claim.split('/')[0] });
  for (const pod of items.filter(usesVolumes([volume])))
    if (!hasEnded(pod) && pod.spec?.nodeName && pod.spec.nodeName !== home?.machine) await deletePod(kube, pod);
}

async function clearUnclaimed(ctx: Context, { fleet }: Tools, located: Located): Promise<Outcome> {
  if (located.verdict.kind === 'gone') await expireMoved(ctx, fleet, located);
  return (await clearLeftovers(ctx, fleet, { ...located, home: newestOf(located) })) ? CLEARED : undefined;
}

/** Reports a recovery as notes and warnings, for a command such as `restore` that has its own result. */
export function reportRecovery(ctx: Context, { volumes }: Recovery): void {
  for (const { result, text } of volumes)
    if (result === 'recovered' || result === 'cleared') ctx.emit('note', { text });
    else ctx.emit('warning', { text, ...(result === 'waiting' && { isLeftUndone: true }) });
}
