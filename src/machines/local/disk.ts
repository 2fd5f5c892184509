// A machine's disk: directories on this host, an overlay over shared read-only layers.

import { chmod, mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { exists, readdirOrEmpty } from '../../core/files/file.ts';
import { runCommand } from '../../core/processes/command.ts';
import { KEPT_DIR_NAME, LOCAL_VOLUMES_DIR, MOVED_MARK_NAME } from '../../node/paths.ts';
import { cloneStore } from './images/images-store.ts';
import type { NodeImage } from './images/node-image.ts';
import { clusterDir, type MachineLayout, machineLayout } from './layout.ts';
import { type MachineRecord, writeMachineRecord } from './records.ts';
import { deleteTrees, requireDeletable } from './trees.ts';

/** Creates a machine's disk. The record is written last: a disk without a record is incomplete and is recreated. */
export async function makeDisk(
  ctx: Context,
  cluster: string,
  machine: string,
  base: Pick<MachineRecord, 'rootfs' | 'release'>,
  image: NodeImage | undefined,
): Promise<MachineRecord> {
  const layout = machineLayout(cluster, machine);
  await removeTree(ctx, layout.dir);
  await mkdir(layout.dir, { recursive: true, mode: 0o700 });
  for (const path of [layout.upper, layout.work, layout.root, layout.binds.kubelet]) await mkdir(path, { mode: 0o755 });
  // etcd warns about a data directory that others can enter, and later versions refuse it (etcd.io, "data-dir").
  await mkdir(layout.binds.etcd, { mode: 0o700 });
  if (image === undefined) await mkdir(layout.binds.containerd, { mode: 0o700 });
  else await cloneStore(ctx, image.storeDir, layout.binds.containerd);
  await chmod(layout.upper, 0o755);
  const record: MachineRecord = { cluster, name: machine, ...base, image: image?.id, createdMs: Date.now() };
  await writeMachineRecord(record);
  return record;
}

/** Moves the etcd directory of a machine that is off out of its disk. Idempotent. */
export async function keepEtcdData(ctx: Context, cluster: string, machine: string): Promise<void> {
  const { etcd } = machineLayout(cluster, machine).binds;
  if ((await readdirOrEmpty(etcd)).length === 0) return;
  const kept = join(clusterDir(cluster), `removed-etcd-${machine}-${Date.now()}`);
  await rename(etcd, kept);
  ctx.emit('note', { text: `the etcd data of ${machine} is kept in ${kept}` });
}

/** Moves what volumes have left behind when they went to other nodes out of the disk of a machine that is off. */
export async function keepMovedVolumes(ctx: Context, cluster: string, machine: string): Promise<void> {
  const store = join(machineLayout(cluster, machine).upper, LOCAL_VOLUMES_DIR, KEPT_DIR_NAME);
  for (const entry of await readdirOrEmpty(store)) {
    if (!(await exists(join(store, entry, MOVED_MARK_NAME)))) continue;
    const kept = join(clusterDir(cluster), `moved-volume-${machine}-${entry}`);
    await rename(join(store, entry), kept);
    ctx.emit('note', { text: `the old copy of a moved volume is kept in ${kept}, until quorate down` });
  }
}

/** Unmounts anything that an earlier quorate version or a user mounted at the machine's root. */
export async function unmountLeftovers(ctx: Context, layout: MachineLayout): Promise<void> {
  for (let attempt = 0; attempt < 8; attempt += 1) {
    const { exitCode } = await runCommand(ctx, ['mountpoint', '-q', layout.root], { allowFailure: true });
    if (exitCode !== 0) return;
    await runCommand(ctx, ['umount', '--lazy', '--recursive', layout.root], { allowFailure: true });
  }
}

/** Renames the directory first, so that an interrupted removal leaves nothing that looks complete. */
export async function removeTree(ctx: Context, path: string): Promise<void> {
  const aside = `${path}.removed`;
  await requireDeletable(ctx, path, aside);
  await rename(path, aside).catch(() => {});
  await deleteTrees(ctx, path, aside);
}
