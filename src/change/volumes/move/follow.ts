// A restored API has each volume on the node where it was at the time of the backup.
import { unlessMissing } from '../../../cluster/kube/client.ts';
import { deletePod, podsOnNode } from '../../../cluster/pods/pods.ts';
import { isOnNode, readVolumes } from '../../../cluster/volumes/volumes.ts';
import type { Context } from '../../../core/context.ts';
import { localPath } from '../../../node/addons/local-path/local-path.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { findDirectories } from '../removal.ts';
import { rebind, replacementOf } from './rebind.ts';
import { usesVolumes } from './users.ts';

/** A move leaves the volume's directory on one machine only. Throws API_UNREACHABLE, KUBE_FAILED, WAIT_TIMED_OUT. */
export async function followMovedVolumes(ctx: Context, tools: Pick<Toolbox, 'fleet' | 'kube'>): Promise<void> {
  const kube = await tools.kube(ctx);
  const ours = (await readVolumes(kube)).filter(({ provisioner }) => provisioner === localPath.provisioner);
  if (ours.length === 0) return;
  const { volumes: directories, unseen } = await findDirectories(ctx, tools.fleet);
  for (const volume of ours) {
    const { name, claim, pins } = volume;
    const [found, second] = directories.filter((one) => one.name === name);
    if (found?.machine === undefined || second !== undefined || unseen.some((one) => pins.includes(one))) continue;
    const node = await unlessMissing(kube.get('Node', { name: found.machine }));
    if (node === undefined || isOnNode(volume, found.machine, { labels: node.metadata?.labels ?? {} })) continue;
    await rebind(ctx, tools, replacementOf(await kube.get('PersistentVolume', { name }), node, found.path ?? ''));
    for (const pod of await podsOnNode(kube, pins[0] ?? '')) if (usesVolumes([volume])(pod)) await deletePod(kube, pod);
    ctx.emit('note', { text: `claim ${claim} has moved to ${found.machine} since the backup, and stays there` });
  }
}
