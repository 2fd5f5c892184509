// Moves the local volumes of a node to others, with their pods. ADR 0039.

import type { Move } from '../../cluster/volumes/move-progress.ts';
import type { Context } from '../../core/context.ts';
import { amended, hasCode, messageOf, QuorateError, toQuorateError } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { scaledTimeout } from '../../core/time/time-factor.ts';
import { formatDuration } from '../../core/time/wait.ts';
import { awaitApplications } from '../applications/recovery.ts';
import type { AffectedVolume } from '../plan/affected-volumes.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import {
  awaitScheduled,
  discardCopy,
  endArrivals,
  keepSource,
  pausedText,
  reopenSource,
  switchVolumes,
} from '../volumes/move/finish.ts';
import { clearTheWay } from '../volumes/move/outdated.ts';
import {
  type MovePlan,
  type MoveRequest,
  planMoves,
  readReplacements,
  whyUnschedulable,
} from '../volumes/move/plan.ts';
import { claimsText, movedVolumes, readMoves, removeMove, writeMove } from '../volumes/move/record.ts';
import { Transfer } from '../volumes/move/transfer.ts';
import { usesVolumes } from '../volumes/move/users.ts';
import { outlivingRun } from './failed-drain.ts';
import { type Drain, type Outage, returnNode, takeOut } from './out-of-service.ts';

const CLEANUP_MS = 60_000;

export interface Evacuation extends MoveRequest, Pick<Outage, 'machine' | 'mode'>, Pick<Drain, 'deadlineMs'> {
  /** Throws unless the volumes that cannot move may stay. */
  readonly accept: (stuck: MovePlan['stuck']) => Promise<void>;
}

/**
 * One move at a time, each until its workloads have recovered. The node is cordoned only when the first pod has to
 * stop. Throws VOLUME_NOT_MOVED, and the errors of takeOut and awaitApplications.
 */
export async function moveVolumes(
  ctx: Context,
  tools: Toolbox,
  evacuation: Evacuation,
): Promise<readonly AffectedVolume[]> {
  const source = evacuation.machine.name;
  const moved: AffectedVolume[] = [];
  tools.run.moving.add(source);
  await endArrivals(ctx, tools, source);
  // New claims may come to the node until it is cordoned.
  for (;;) {
    const plan = await planMoves(ctx, tools, evacuation);
    const moves = plan.moves.filter((one) => one.source === source);
    await evacuation.accept(plan.stuck.filter((one) => one.source === source));
    await dropOutdated(ctx, tools, source, moves);
    if (moves.length === 0) return moved;
    for (const move of moves) {
      await moveOne(ctx, tools, evacuation, move);
      moved.push(...movedVolumes(move));
    }
  }
}

/** The copies of an earlier run whose claim has gone, or now has another target. */
async function dropOutdated(ctx: Context, tools: Toolbox, source: string, moves: readonly Move[]): Promise<void> {
  const idOf = ({ target, volumes }: Move) =>
    JSON.stringify([target, volumes.map(({ name, targetPath }) => [name, targetPath])]);
  for (const earlier of await readMoves(await tools.kube(ctx), [source])) {
    if (earlier.replacements !== undefined || moves.some((move) => idOf(move) === idOf(earlier))) continue;
    await reopenSource(ctx, tools, earlier);
    await discardCopy(ctx, tools, earlier);
  }
}

async function moveOne(ctx: Context, tools: Toolbox, evacuation: Evacuation, planned: Move): Promise<void> {
  const { source, target, volumes } = planned;
  const copied = planned.replacements === undefined ? await copy(ctx, tools, evacuation, planned) : undefined;
  const move = copied?.move ?? planned;
  try {
    // Even if this write seems to fail, it may have been stored. So the source stays hidden.
    await writeMove(await tools.kube(ctx), move);
    await switchVolumes(ctx, tools, move);
  } catch (error) {
    const failure = toQuorateError(error);
    throw amended(failure, {
      message: `${failure.message}\nthe pods of ${claimsText(volumes)} stay stopped until the move to ${target} is finished`,
    });
  }
  const pause = copied ? `, ${formatDuration(Date.now() - copied.stoppedMs)} after its pods had stopped` : '';
  ctx.emit('note', { text: `switched ${claimsText(volumes)} to ${target}${pause}` });
  await awaitScheduled(ctx, tools, move);
  await keepSource(ctx, tools, move);
  await awaitApplications(ctx, tools, source);
  await removeMove(await tools.kube(ctx), move);
}

/** Returns the move with its replacements. After a failure, the pods can run on the source again. */
async function copy(
  ctx: Context,
  tools: Toolbox,
  { machine, mode, force, deadlineMs }: Evacuation,
  move: Move,
): Promise<{ readonly move: Move; readonly stoppedMs: number }> {
  await clearTheWay(ctx, tools, move);
  const transfer = new Transfer(tools, move);
  await transfer.installPrograms(ctx);
  await writeMove(await tools.kube(ctx), move);
  try {
    await transfer.copyWhileInUse(ctx);
    const obstacle = (await transfer.whyNoRoom(ctx)) ?? (await whyUnschedulable(ctx, await tools.kube(ctx), move));
    if (obstacle !== undefined) throw new QuorateError('VOLUME_NOT_MOVED', `${move.target} ${obstacle}`);
    const drain = { force, deadlineMs, isNeeded: true, only: usesVolumes(move.volumes) } as const;
    await takeOut(ctx, tools, { machine, mode, what: 'move volumes', drain });
    const stoppedMs = Date.now();
    await transfer.copyTheRest(ctx);
    return { move: { ...move, replacements: await readReplacements(await tools.kube(ctx), move) }, stoppedMs };
  } catch (error) {
    // After a lost lock, the move is another operator's.
    if (!hasCode(ctx.signal.reason, 'LOCKED')) await rollBack(ctx, tools, move, transfer);
    const failure = toQuorateError(error);
    throw amended(failure, { message: `${claimsText(move.volumes)} has not left ${move.source}: ${failure.message}` });
  }
}

/** Also works after --timeout and Ctrl-C. Never throws. */
async function rollBack(ctx: Context, tools: Toolbox, move: Move, transfer: Transfer): Promise<void> {
  using timeout = scaledTimeout(CLEANUP_MS);
  const own = { ...ctx, signal: timeout.signal };
  try {
    const calm = await outlivingRun(own, tools);
    await reopenSource(own, calm, move);
    await returnNode(own, calm, move.source);
    tools.run.out.delete(move.source);
    // The copy saves the next run time, unless it has filled the disk.
    const isFull = !ctx.signal.aborted && (await transfer.whyNoRoom(own).catch(() => undefined)) !== undefined;
    if (isFull) await discardCopy(own, calm, move);
    else ctx.emit('warning', { text: pausedText(move) });
  } catch (failure) {
    ctx.emit('warning', {
      text: `could not clean up after the move from ${move.source}: ${firstLine(messageOf(failure))}`,
    });
  }
}
