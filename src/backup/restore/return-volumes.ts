// Once the restored API runs: detaches the moved volumes, and attaches volumes where the backup has them.
import type { Toolbox } from '../../change/toolbox.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time-factor.ts';
import { throwIfAborted, waitFor } from '../../core/wait.ts';
import { attachAgain, detach, isWantedOn, persistentVolumeOf, readStorage, type Storage } from './attachments.ts';
import { attachmentsOf, isMounted } from './moved-volumes.ts';
import { type NodeVolume, type NodeVolumes, noteMoved } from './node-volumes.ts';

/** A kubelet that restarts in the middle never unstages the volume. It is unmounted by then, so no data is at risk. */
const UNSTAGE_MS = 90_000;
const DEADLINE_MS = 240_000;
const GUIDE = 'docs/guides/backup-and-restore.md#attached-volumes';

/** A failure is a warning, because the rest of the cluster must still return. Throws only ABORTED. */
export async function returnVolumes(
  ctx: Context,
  tools: Pick<Toolbox, 'kube'>,
  readNodes: () => Promise<readonly NodeVolumes[]>,
): Promise<void> {
  const endMs = Date.now() + scaled(UNSTAGE_MS);
  const isBusy = (volume: NodeVolume) => isMounted(volume) || (volume.isRecorded && Date.now() < endMs);
  const wait = { condition: 'the moved volumes can be detached', deadlineMs: DEADLINE_MS, intervalMs: 2_000 };
  try {
    await waitFor(ctx, wait, async () => {
      const nodes = await readNodes();
      const kube = await tools.kube(ctx);
      const storage = await readStorage(kube);
      const moved = nodes.flatMap(({ node, volumes }) =>
        volumes.filter((one) => one.isNoted && !isWantedOn(storage, one, node)).map((volume) => ({ node, volume })),
      );
      const busy = moved.find(({ volume }) => isBusy(volume));
      if (busy !== undefined) return `the kubelet of ${busy.node} has not released ${busy.volume.id}`;
      for (const { node, volume } of moved) await detach(kube, storage, volume, node);
      await attachUnmounted(ctx, kube, storage, nodes);
      for (const { machine, volumes } of nodes)
        if (volumes.some((one) => one.isNoted)) await noteMoved(ctx, machine, []);
      return true;
    });
  } catch (error) {
    throwIfAborted(ctx);
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    const text = `volumes may still be attached to the wrong nodes: ${firstLine(messageOf(error))}; see ${GUIDE}`;
    ctx.emit('warning', { text, isLeftUndone: true });
  }
}

/** Also a volume that no node has any more may be "attached" in the backup. */
async function attachUnmounted(
  ctx: Context,
  kube: KubeClient,
  storage: Storage,
  nodes: readonly NodeVolumes[],
): Promise<void> {
  const checked = new Set(nodes.map(({ node }) => node));
  const noted = nodes.flatMap(({ volumes }) => volumes.filter(({ isNoted }) => isNoted));
  const hasStayed = (volume: NodeVolume) => !noted.some(({ id }) => id === volume.id);
  // After a power cut, a volume that has stayed must not have to wait for the attacher.
  const inPlace = attachmentsOf(nodes, (volume) => isMounted(volume) || hasStayed(volume));
  const doubtful = storage.attachments
    .filter(({ metadata, status }) => status?.attached && metadata?.deletionTimestamp === undefined)
    .filter(({ metadata, spec }) => checked.has(spec.nodeName) && !inPlace.has(metadata?.name ?? ''));
  if (doubtful.length === 0) return;
  const { items } = await kube.list('Node');
  const unchecked = items.flatMap(({ metadata }) => metadata?.name ?? []).filter((name) => !checked.has(name));
  const located = new Set(noted.flatMap((volume) => persistentVolumeOf(storage, volume)?.metadata?.name ?? []));
  for (const attachment of doubtful) {
    const { nodeName, source } = attachment.spec;
    const name = source.persistentVolumeName ?? attachment.metadata?.name ?? '';
    if (unchecked.length === 0 || located.has(name)) await attachAgain(kube, attachment);
    else {
      const text = `volume ${name} is not mounted on ${nodeName}, and may be in use on ${unchecked.join(' or ')}; see ${GUIDE}`;
      ctx.emit('warning', { text, isLeftUndone: true });
    }
  }
}
