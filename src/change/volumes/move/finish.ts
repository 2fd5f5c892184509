// Ends a move that has begun. It is finished if its last copy is verified, and rolled back otherwise.
import { unlessMissing } from '../../../cluster/kube/client.ts';
import { deletePod, hasEnded, podName } from '../../../cluster/pods/pods.ts';
import type { Move, MovingVolume } from '../../../cluster/volumes/move-progress.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { firstLine } from '../../../core/text.ts';
import { throwIfAborted, waitFor } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { onSite, type Site } from './host.ts';
import { withoutOutdated } from './outdated.ts';
import { rebind, stateOf } from './rebind.ts';
import { claimsText, hasLostTarget, readMoves, removeMove } from './record.ts';
import { usesVolumes } from './users.ts';

/** The scheduler retries an unschedulable pod after five minutes, unless an event makes it retry earlier. */
const SCHEDULED_MS = 360_000;

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

export const sourceOf = (fleet: Fleet, { source }: Move, { name, path }: MovingVolume): Site => ({
  host: fleet.machine(source),
  name,
  path,
});
export const targetOf = (fleet: Fleet, { target }: Move, { name, targetPath: path }: MovingVolume): Site => ({
  host: fleet.machine(target),
  name,
  path,
});

const unlessUnreachable = (error: unknown): undefined | Promise<never> =>
  hasCode(error, 'MACHINE_UNREACHABLE', 'MACHINE_NOT_FOUND') ? undefined : Promise.reject(error);

/** For a move with `replacements`. It needs no source. Throws VOLUME_NOT_MOVED, WAIT_TIMED_OUT, MACHINE_UNREACHABLE. */
export async function switchVolumes(ctx: Context, tools: Tools, move: Move): Promise<void> {
  const kube = await tools.kube(ctx);
  // All copies are in place before the first PersistentVolume changes, and the target may have gone since.
  const states = await Promise.all((move.replacements ?? []).map((one) => stateOf(kube, one)));
  if (!states.includes('replaced')) {
    for (const volume of move.volumes) await onSite(ctx, targetOf(tools.fleet, move, volume), 'place');
    await markSource(ctx, tools, move).catch(unlessUnreachable);
  }
  for (const replacement of move.replacements ?? []) await rebind(ctx, tools, replacement);
}

/** Marks the source's copy as older on its disk, because a restore of etcd may lose the record of the move. */
async function markSource(ctx: Context, { fleet }: Tools, move: Move): Promise<void> {
  for (const volume of move.volumes) await onSite(ctx, sourceOf(fleet, move, volume), 'mark', move.target);
}

/** Throws WAIT_TIMED_OUT. */
export async function awaitScheduled(ctx: Context, tools: Tools, move: Move): Promise<void> {
  const { source, target, volumes } = move;
  if (await hasLostTarget(await tools.kube(ctx), move)) return;
  const namespace = volumes[0]?.claim.split('/')[0];
  const condition = `the pods of ${claimsText(volumes)} are scheduled on ${target}`;
  await waitFor(ctx, { condition, deadlineMs: SCHEDULED_MS, intervalMs: 500 }, async () => {
    const kube = await tools.kube(ctx);
    const pods = (await kube.list('Pod', { namespace })).items.filter(
      (pod) => usesVolumes(volumes)(pod) && !hasEnded(pod),
    );
    // A pod that tolerates the cordon has returned to the source, where it cannot mount the volume.
    for (const pod of pods)
      if (pod.spec?.nodeName === source && !pod.metadata?.deletionTimestamp) await deletePod(kube, pod);
    const waiting = pods.find(
      ({ spec, metadata }) => spec?.nodeName !== target && !(spec?.nodeName && metadata?.deletionTimestamp),
    );
    const why = waiting?.status?.conditions?.find(({ type }) => type === 'PodScheduled')?.message;
    return waiting === undefined || `${podName(waiting)}: ${why ?? 'is not scheduled yet'}`;
  });
}

/** The source becomes a kept volume that no restore brings back. */
export async function keepSource(ctx: Context, { fleet }: Tools, move: Move): Promise<void> {
  for (const volume of move.volumes) await onSite(ctx, sourceOf(fleet, move, volume), 'keep', move.target);
}

/** For a move without `replacements`: pods can use the source again. The copy counts for nothing afterwards. */
export async function reopenSource(ctx: Context, tools: Tools, move: Move): Promise<void> {
  for (const volume of move.volumes) {
    // The provisioner has found nothing to keep when the claim was deleted.
    const found = await unlessMissing((await tools.kube(ctx)).get('PersistentVolume', { name: volume.name }));
    await onSite(ctx, sourceOf(tools.fleet, move, volume), found === undefined ? 'keep' : 'unhide');
  }
}

/** Deletes the unfinished copy, and the record. */
export async function discardCopy(ctx: Context, tools: Tools, move: Move): Promise<void> {
  try {
    for (const volume of move.volumes) await onSite(ctx, targetOf(tools.fleet, move, volume), 'discard');
  } catch (error) {
    throwIfAborted(ctx);
    const text = `an unfinished copy of ${claimsText(move.volumes)} may stay on ${move.target}`;
    ctx.emit('warning', { text: `${text}: ${firstLine(messageOf(error))}` });
  }
  await removeMove(await tools.kube(ctx), move);
}

/**
 * Leaves no volume of the node between two places. Only under the operator lock. `then` is about a copy that is not
 * finished: `pause` keeps it for the next run. `leave` is for a node that is removed, and may be unreachable.
 */
export async function endMoves(
  ctx: Context,
  tools: Tools,
  source: string,
  then: 'pause' | 'discard' | 'leave',
): Promise<void> {
  const onSource = (work: Promise<void>) => (then === 'leave' ? work.catch(unlessUnreachable) : work);
  for (const move of await withoutOutdated(ctx, tools, await readMoves(await tools.kube(ctx), [source]))) {
    if (move.replacements === undefined) {
      await onSource(reopenSource(ctx, tools, move));
      if (then !== 'pause') await discardCopy(ctx, tools, move);
      else ctx.emit('warning', { text: pausedText(move) });
      continue;
    }
    await switchVolumes(ctx, tools, move);
    await awaitScheduled(ctx, tools, move);
    await onSource(keepSource(ctx, tools, move));
    await removeMove(await tools.kube(ctx), move);
    ctx.emit('note', { text: `finished the move of ${claimsText(move.volumes)} to ${move.target}` });
  }
}

/** Before volumes leave a node again: a new move would replace the record of the one that has brought them. */
export async function endArrivals(ctx: Context, tools: Tools, node: string): Promise<void> {
  const moves = (await readMoves(await tools.kube(ctx))).filter(({ source, target }) =>
    [source, target].includes(node),
  );
  for (const move of await withoutOutdated(ctx, tools, moves)) {
    if (move.target !== node || move.replacements === undefined) continue;
    await switchVolumes(ctx, tools, move);
    await keepSource(ctx, tools, move).catch(unlessUnreachable);
    await removeMove(await tools.kube(ctx), move);
    ctx.emit('note', { text: `finished the move of ${claimsText(move.volumes)} to ${node}` });
  }
}

/** Leaves the rest to recoverVolumes. Only the record says that a copy is verified, so such a move goes forward. */
export async function endAllMoves(ctx: Context, tools: Tools): Promise<void> {
  const kube = await tools.kube(ctx);
  for (const move of await withoutOutdated(ctx, tools, await readMoves(kube))) {
    if (move.replacements !== undefined) await switchVolumes(ctx, tools, move);
    // The target has been removed before any pod could use its copy, so the source's mark is wrong.
    else if (await hasLostTarget(kube, move)) await reopenSource(ctx, tools, move);
    await removeMove(kube, move);
  }
}

export function pausedText({ source, target, volumes }: Move): string {
  return `${target} keeps an unfinished copy of ${claimsText(volumes)}; to delete it: quorate node uncordon ${source}`;
}
