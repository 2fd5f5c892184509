// Deleting a Node frees its pods, so those that must never run twice have to be stopped first.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { collect } from '../../cluster/kube/pages.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { throwIfAborted, waitFor } from '../../core/time/wait.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { hasJoined } from '../../node/facts/joined.ts';
import { releasePods } from '../fencing/fence-node.ts';
import {
  freesPods,
  hardwareOf,
  isKnownOff,
  isSameHardware,
  renewsLease,
  stillRunsError,
  withFenceDevice,
  writersOn,
} from '../fencing/second-writer.ts';
import type { Declared } from '../plan/irreversible.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** A driver's attacher needs a few seconds, unless it ran on that node. */
const DETACH_DEADLINE_MS = 60_000;

export interface LeavingNode {
  readonly name: string;
  /** Undefined for an unreachable machine. */
  readonly facts: MachineFacts | undefined;
  readonly isReplaced: boolean;
  /** An earlier step drains it. */
  readonly isDrained?: boolean;
}

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

/** Throws FENCE_REFUSED, API_UNREACHABLE, KUBE_FAILED. */
export async function podsFreed(
  ctx: Context,
  tools: Tools,
  { name, facts, isReplaced, isDrained }: LeavingNode,
  isDue: boolean,
): Promise<readonly Declared[]> {
  const { fleet } = tools;
  // The wipe stops the pods of these machines.
  if (fleet.provider !== undefined || (facts !== undefined && hasJoined(facts))) return [];
  const kube = await tools.kube(ctx);
  const [node] = await readNodes(kube, named(name));
  const writers = node === undefined || isKnownOff(node) ? [] : await writersOn(kube, node, isReplaced);
  if (node === undefined || writers.length === 0) return [];
  if (facts !== undefined && (await isSameHardware(ctx, fleet, name, await collect(kube, 'Node', hardwareOf))))
    return [];
  const why = facts === undefined ? `${name} is unreachable` : `the empty host ${name} may not be its former machine`;
  const effect = freesPods(name, why, writers, facts !== undefined);
  if (isDue) return [effect];
  if (await renewsLease(ctx, kube, node)) {
    if (isDrained) return [];
    throw stillRunsError(name, writers);
  }
  // The device may now switch the new host.
  return [facts === undefined ? await withFenceDevice(ctx, { fleet, kube }, node, effect) : effect];
}

/** What a drain has left, because the kubelet was down. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function writersLeft(ctx: Context, tools: Tools, name: string): Promise<readonly V1Pod[]> {
  const kube = await tools.kube(ctx);
  const [node] = await readNodes(kube, named(name));
  return node === undefined ? [] : writersOn(kube, node, true);
}

/**
 * For a machine whose pods have stopped. Without its Node and the taint, Kubernetes would keep the volumes attached for
 * six minutes. Throws API_UNREACHABLE, KUBE_FAILED, ABORTED.
 */
export async function releaseVolumes(ctx: Context, tools: Tools, name: string): Promise<void> {
  await releasePods(ctx, { fleet: tools.fleet, kube: await tools.kube(ctx) }, name);
  const wait = { condition: `the volumes of ${name} are detached`, deadlineMs: DETACH_DEADLINE_MS, intervalMs: 1_000 };
  await waitFor(ctx, wait, async () => {
    const left = await collect(await tools.kube(ctx), 'VolumeAttachment', ({ spec }) =>
      spec.nodeName === name ? (spec.source.persistentVolumeName ?? '') : [],
    );
    return left.length === 0 || `it still has ${left.join(', ')}`;
  }).catch((error: unknown) => {
    throwIfAborted(ctx);
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    ctx.emit('note', { text: `Kubernetes detaches the remaining volumes of ${name} within six minutes` });
  });
}
