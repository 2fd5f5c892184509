// Once the older API runs: detaches the moved volumes, and waits until the drivers have confirmed each attachment.
import type { KubeClient } from '../../../cluster/kube/client.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { firstLine } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { type ProbeResult, throwIfAborted, waitFor } from '../../../core/time/wait.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { detach, isWantedOn, readStorage, refusedVolumes } from './attachments.ts';
import { isMounted } from './moved-volumes.ts';
import { type NodeVolume, type NodeVolumes, noteMoved } from './node-volumes.ts';

/** A kubelet that restarts in the middle never unstages the volume. It is unmounted by then, so no data is at risk. */
const UNSTAGE_MS = 90_000;
const DEADLINE_MS = 240_000;
const GUIDE = 'docs/guides/backup-and-restore.md#pods-and-volumes';

/** Throws only ABORTED. */
export function detachMoved(
  ctx: Context,
  tools: Pick<Toolbox, 'kube'>,
  readNodes: () => Promise<readonly NodeVolumes[]>,
): Promise<void> {
  const endMs = Date.now() + scaled(UNSTAGE_MS);
  const isBusy = (volume: NodeVolume) => isMounted(volume) || (volume.isRecorded && Date.now() < endMs);
  const risk = 'volumes may still be attached to the wrong nodes';
  return waitOrWarn(ctx, 'the moved volumes can be detached', risk, async () => {
    const nodes = (await readNodes()).filter(({ volumes }) => volumes.some(({ isNoted }) => isNoted));
    if (nodes.length === 0) return true;
    const kube = await tools.kube(ctx);
    const storage = await readStorage(kube);
    const moved = nodes.flatMap(({ node, volumes }) =>
      volumes.filter((one) => one.isNoted && !isWantedOn(storage, one, node)).map((volume) => ({ node, volume })),
    );
    const busy = moved.find(({ volume }) => isBusy(volume));
    if (busy !== undefined) return `the kubelet of ${busy.node} has not released ${busy.volume.id}`;
    for (const { node, volume } of moved) await detach(kube, storage, volume, node);
    for (const { machine } of nodes) await noteMoved(ctx, machine, []);
    return true;
  });
}

/**
 * An unreachable node cannot tell which volumes have moved to it, so a driver's refusal is the only sign. The gate has
 * made sure that no newer pod runs there. `done`: what was detached before.
 */
async function detachRefused(kube: KubeClient, nodes: readonly string[], done: Set<string>): Promise<void> {
  const storage = await readStorage(kube);
  for (const volume of refusedVolumes(storage))
    for (const node of nodes) {
      const key = `${volume.id} ${node}`;
      if (!done.has(key) && !isWantedOn(storage, volume, node)) await detach(kube, storage, volume, node);
      done.add(key);
    }
}

/** `unreachable`: machines. `except`: VolumeAttachments that are not awaited. Throws only ABORTED. */
export function awaitConfirmed(
  ctx: Context,
  tools: Pick<Toolbox, 'kube'>,
  unreachable: readonly string[],
  except: readonly string[],
): Promise<void> {
  const detached = new Set<string>();
  return waitOrWarn(ctx, 'every VolumeAttachment is confirmed', 'pods may wait for their volumes', async () => {
    const kube = await tools.kube(ctx);
    const [attachments, nodes] = await Promise.all([kube.list('VolumeAttachment'), kube.list('Node')]);
    const ready = nodes.items
      .filter(({ status }) => status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True'))
      .map(({ metadata }) => metadata?.name);
    const [first, ...others] = attachments.items.filter(
      ({ metadata, spec, status }) =>
        !status?.attached &&
        !metadata?.deletionTimestamp &&
        ready.includes(spec.nodeName) &&
        !except.includes(metadata?.name ?? ''),
    );
    if (first === undefined) return true;
    const lost = unreachable.filter((name) => nodes.items.some(({ metadata }) => metadata?.name === name));
    if (lost.length > 0) await detachRefused(kube, lost, detached);
    const { attacher, nodeName, source } = first.spec;
    const more = others.length === 0 ? '' : ` and ${others.length} more`;
    const why = firstLine(first.status?.attachError?.message ?? 'its attacher has not responded');
    const volume = source.persistentVolumeName ?? first.metadata?.name;
    return escapeControlCharacters(`${attacher} has not confirmed ${volume} on ${nodeName}${more}: ${why}`);
  });
}

/** A failure is a warning, because the rest of the cluster must still return. */
async function waitOrWarn(ctx: Context, condition: string, risk: string, probe: () => Promise<ProbeResult>) {
  try {
    await waitFor(ctx, { condition, deadlineMs: DEADLINE_MS, intervalMs: 2_000 }, probe);
  } catch (error) {
    throwIfAborted(ctx);
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    ctx.emit('warning', { text: `${risk}: ${firstLine(messageOf(error))}; see ${GUIDE}`, isLeftUndone: true });
  }
}
