// Finds records of moves that no longer match the disks, and trusts the disks. For example, a restore brings back the
// record of a move that has since finished.
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import type { Move } from '../../../cluster/volumes/move-progress.ts';
import type { ClaimedVolume } from '../../../cluster/volumes/volumes.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { type Located, type Locations, locateVolumes, newestOf } from '../locate.ts';
import { obstacleOf, placeOf, RECOVER_COMMAND } from '../newest.ts';
import { clearLeftovers } from '../put-in-place.ts';
import { recoverVolumes, reportRecovery } from '../recover.ts';
import { rebind, stateOf } from './rebind.ts';
import { hasLostTarget, removeMove } from './record.ts';

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

async function locateMove(ctx: Context, tools: Tools, { source, volumes }: Move): Promise<Locations> {
  const wanted = volumes.map((one): ClaimedVolume => ({ ...one, pins: [source], createdMs: 0 }));
  return locateVolumes(ctx, tools.fleet, await tools.kube(ctx), wanted);
}

/** Whether the volume has gone another way than its record says. `hasTarget`: the target has responded. Pure. */
function contradicts({ source, target, replacements }: Move, located: Located, hasTarget: boolean): boolean {
  const { verdict, copies } = located;
  const newest = newestOf(located);
  if (verdict.kind === 'disputed') return true;
  if (replacements === undefined) {
    const isOvertaken = copies.some(
      ({ state, machine, movedTo }) => state === 'aside' && machine === source && movedTo,
    );
    return newest === undefined ? isOvertaken : newest.machine !== source;
  }
  const isAtSource = newest?.machine === source && newest.state === 'aside';
  if (newest !== undefined && !isAtSource) return newest.machine !== target || newest.state !== 'live';
  return hasTarget && !copies.some(({ state, machine }) => state === 'partial' && machine === target);
}

/**
 * The moves that can be finished or rolled back as they are recorded. The others are forgotten, and their volumes
 * recovered. Only under the operator lock. Throws API_UNREACHABLE, KUBE_FAILED, VOLUME_NOT_MOVED, WAIT_TIMED_OUT.
 */
export async function withoutOutdated(ctx: Context, tools: Tools, moves: readonly Move[]): Promise<readonly Move[]> {
  const current: Move[] = [];
  for (const move of moves) {
    const { source, target, replacements } = move;
    const kube = await tools.kube(ctx);
    // No pod has used the copy of a target that was removed, so the source is as new.
    const isRolledBack = replacements === undefined && (await hasLostTarget(kube, move));
    const { volumes, problems } = isRolledBack ? { volumes: [], problems: [] } : await locateMove(ctx, tools, move);
    const hasTarget =
      tools.fleet.spec.machines.some(({ name }) => name === target) &&
      !problems.some(({ machine }) => machine === target);
    if (volumes.some((one) => contradicts(move, one, hasTarget))) {
      await forgetMove(ctx, tools, move);
      const only = (name: string) => move.volumes.some((one) => one.name === name);
      reportRecovery(ctx, await recoverVolumes(ctx, tools, { only }));
      continue;
    }
    for (const one of volumes)
      if (replacements === undefined && newestOf(one)?.machine === source)
        await clearLeftovers(ctx, tools.fleet, one, target);
    current.push(move);
  }
  return current;
}

/** The record may have the only copy of a claim's PersistentVolume. Throws KUBE_FAILED, WAIT_TIMED_OUT. */
export async function forgetMove(ctx: Context, tools: Tools, move: Move): Promise<void> {
  const kube = await tools.kube(ctx);
  for (const replacement of move.replacements ?? []) {
    const isHalfReplaced = (await stateOf(kube, replacement)) === 'deleted' || (await isTerminating(kube, replacement));
    if (isHalfReplaced && (await hasClaim(kube, replacement))) await rebind(ctx, tools, replacement);
  }
  await removeMove(kube, move);
}

type Replacement = NonNullable<Move['replacements']>[number];

async function isTerminating(kube: KubeClient, { metadata }: Replacement): Promise<boolean> {
  const found = await unlessMissing(kube.get('PersistentVolume', { name: metadata?.name ?? '' }));
  return found?.metadata?.deletionTimestamp !== undefined;
}

async function hasClaim(kube: KubeClient, { spec }: Replacement): Promise<boolean> {
  const { namespace = '', name = '', uid } = spec?.claimRef ?? {};
  const claim = await unlessMissing(kube.get('PersistentVolumeClaim', { namespace, name }));
  return claim !== undefined && claim.metadata?.uid === uid;
}

/** Before the first copy, so that no pod stops for a move that cannot end. Throws VOLUME_NOT_MOVED. */
export async function clearTheWay(ctx: Context, tools: Tools, move: Move): Promise<void> {
  for (const located of (await locateMove(ctx, tools, move)).volumes) {
    const { verdict, volume } = located;
    const refuse = (why: string, fix: string) =>
      new QuorateError('VOLUME_NOT_MOVED', `claim ${volume.claim} cannot leave ${move.source}: ${why}`, { hint: fix });
    if (verdict.kind === 'disputed') {
      const { why, fix } = obstacleOf(verdict);
      throw refuse(why, `${fix}; then run: ${RECOVER_COMMAND}`);
    }
    if (verdict.kind === 'found' && verdict.newest.machine !== move.source)
      throw refuse(`its newest data is ${placeOf(verdict.newest)}`, `run: ${RECOVER_COMMAND}`);
    const isHere = ({ machine, state, movedTo }: Located['copies'][number]) =>
      machine === move.source && state === 'aside' && movedTo !== undefined;
    if (verdict.kind !== 'found' && located.copies.some(isHere))
      throw refuse('the node has only an older copy', `run: ${RECOVER_COMMAND}`);
    await clearLeftovers(ctx, tools.fleet, { ...located, home: newestOf(located) }, move.target);
  }
}
