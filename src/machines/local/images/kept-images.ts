// Machines mount their image's layers, but the cache may be deleted at any time. So images in use live in the state
// directory, and unused images in the cache.
import { mkdir, rename, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Context } from '../../../core/context.ts';
import { exists, readdirOrEmpty } from '../../../core/files/file.ts';
import { withLock } from '../../../core/files/lock.ts';
import { stateDir } from '../../../core/files/paths.ts';
import { syncTree } from '../../../core/files/sync-tree.ts';
import { runCommand } from '../../../core/processes/command.ts';
import { clustersDir, imagesStoreDir, layerDir, rootfsDir } from '../layout.ts';
import { listMachineDirs, type MachineRecord, readMachineRecord } from '../records.ts';
import { deleteTrees } from '../trees.ts';

/** The operating system, and the layer with binaries. */
type Part = 'rootfs' | 'layers';

const CACHED: Readonly<Record<Part, (id: string) => string>> = { rootfs: rootfsDir, layers: layerDir };
const COPY_DEADLINE_MS = 10 * 60_000;

const keptDir = (part: Part, id: string) => join(stateDir(), 'images', part, id);

/** Machines of this process queue here, which is faster than polling the lock. */
let queue: Promise<unknown> = Promise.resolve();

function withImagesLock<T>(ctx: Context, work: () => Promise<T>): Promise<T> {
  const lock = join(stateDir(), 'images', 'lock');
  const turn = queue.then(() => withLock(ctx, lock, 'the images of machines', work));
  queue = turn.catch(() => {});
  return turn;
}

/** Undefined if the image has to be built. */
export async function findImagePart(part: Part, id: string): Promise<string | undefined> {
  for (const path of [keptDir(part, id), CACHED[part](id)]) if (await exists(path)) return path;
  return undefined;
}

/** Topmost first, as the kernel mounts them. */
function partsOf({ rootfs, image }: Pick<MachineRecord, 'rootfs' | 'image'>): readonly (readonly [Part, string])[] {
  return [...(image === undefined ? [] : [['layers', image] as const]), ['rootfs', rootfs] as const];
}

/** The directories that a machine mounts, topmost first. Undefined if one of them is not in the state directory. */
export async function machineLayers(record: MachineRecord): Promise<readonly string[] | undefined> {
  const paths = partsOf(record).map(([part, id]) => keptDir(part, id));
  return (await Promise.all(paths.map(exists))).includes(false) ? undefined : paths;
}

/** Moves a machine's image out of the cache, even while it runs. Returns the missing parts. */
export async function retainImage(ctx: Context, record: MachineRecord): Promise<readonly Part[]> {
  if ((await machineLayers(record)) !== undefined) return [];
  return withImagesLock(ctx, async () => {
    const gone: Part[] = [];
    for (const [part, id] of partsOf(record)) {
      if (await exists(keptDir(part, id))) continue;
      if (await exists(CACHED[part](id))) await move(ctx, CACHED[part](id), keptDir(part, id));
      else gone.push(part);
    }
    return gone;
  });
}

/** Returns unused images to the cache. */
export async function releaseImages(ctx: Context): Promise<void> {
  await withImagesLock(ctx, async () => {
    const used = await usedParts();
    if (used === undefined) return;
    for (const part of ['rootfs', 'layers'] as const)
      for (const id of await readdirOrEmpty(dirname(keptDir(part, 'any')))) {
        if (used.has(keptDir(part, id))) continue;
        if (part === 'layers') await markImageUsed(id);
        if (!id.startsWith('.') && !(await exists(CACHED[part](id))))
          await move(ctx, keptDir(part, id), CACHED[part](id));
        await deleteTrees(ctx, keptDir(part, id));
      }
  });
}

/** The modification time of a node image's store is the image's last use. */
export async function markImageUsed(id: string): Promise<void> {
  const now = new Date();
  await utimes(imagesStoreDir(id), now, now).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
}

/** Those of the node images that no machine's record names. */
export async function withoutMachines(ids: readonly string[]): Promise<readonly string[]> {
  const used = await usedParts();
  return used === undefined ? [] : ids.filter((id) => !used.has(keptDir('layers', id)));
}

/** Undefined if a record cannot be read: its machine may need any image. */
async function usedParts(): Promise<ReadonlySet<string> | undefined> {
  const used = new Set<string>();
  try {
    for (const cluster of await readdirOrEmpty(clustersDir()))
      for (const machine of await listMachineDirs(cluster)) {
        const record = await readMachineRecord(cluster, machine);
        for (const [part, id] of record === undefined ? [] : partsOf(record)) used.add(keptDir(part, id));
      }
  } catch {
    return undefined;
  }
  return used;
}

/** Copies across file systems and keeps the original: a machine from an earlier version may be running on it. */
async function move(ctx: Context, from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true, mode: 0o755 });
  try {
    await rename(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    const copy = join(dirname(to), `.${process.pid}.tmp`);
    await runCommand(ctx, ['cp', '--archive', '--no-target-directory', from, copy], { timeoutMs: COPY_DEADLINE_MS });
    await syncTree(ctx, copy);
    await rename(copy, to);
  }
}
