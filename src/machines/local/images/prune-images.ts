// Deletes node images that no cluster uses from the cache.
import { lstat, readdir, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { exists, readdirOrEmpty, readTextOrUndefined } from '../../../core/files/file.ts';
import { withLock } from '../../../core/files/lock.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import { BINARIES_STAMP } from '../../../node/facts/facts.ts';
import { imagesStoreDir, layerDir, nodeImagesLock } from '../layout.ts';
import { deleteTrees, requireDeletable } from '../trees.ts';
import { withoutMachines } from './kept-images.ts';

/** The most recently used images stay, so that `up` is fast after `down`. */
const SPARE_IMAGES = 2;
/** Another command may have made an image, and not yet its machines. */
const MIN_AGE_MS = 60 * 60_000;

/** A failure is only a warning: no command depends on the result. Throws ABORTED. */
export async function pruneNodeImages(ctx: Context, procDir = '/proc'): Promise<void> {
  const prune = async (): Promise<void> => {
    const stale = await staleImages();
    if (stale.length === 0) return;
    const mounted = await mountedImages(procDir);
    for (const id of stale.filter((one) => !mounted.has(one))) await deleteImage(ctx, id);
  };
  try {
    await withLock(ctx, nodeImagesLock(), 'the node image', prune, 'fail');
  } catch (error) {
    throwIfAborted(ctx);
    if (hasCode(error, 'LOCKED')) return;
    ctx.emit('warning', { text: `unused node images stay in the cache: ${messageOf(error)}` });
  }
}

/** Lists layers, not stores: a store whose layer has left the cache is in use, perhaps by another state directory. */
async function staleImages(): Promise<readonly string[]> {
  const unused: { readonly id: string; readonly usedMs: number }[] = [];
  for (const id of await withoutMachines(await readdirOrEmpty(dirname(layerDir('any'))))) {
    if (!(await isNodeImage(id))) continue;
    const store = imagesStoreDir(id);
    unused.push({ id, usedMs: (await exists(store)) ? (await lstat(store)).mtimeMs : 0 });
  }
  const cutoffMs = Date.now() - MIN_AGE_MS;
  return unused
    .sort((a, b) => b.usedMs - a.usedMs)
    .slice(SPARE_IMAGES)
    .filter(({ usedMs }) => usedMs < cutoffMs)
    .map(({ id }) => id);
}

/** quorate names an image by its digest, writes a stamp into it, and makes no symbolic links to it. */
async function isNodeImage(id: string): Promise<boolean> {
  if (!/^[0-9a-f]{16}$/.test(id) || !(await exists(join(layerDir(id), BINARIES_STAMP)))) return false;
  const entries = await Promise.all((await directoriesOf(id)).map((path) => lstat(path)));
  return entries.every((entry) => entry.isDirectory());
}

/** The layer is last, so that the next run finds an image whose deletion was interrupted. */
async function directoriesOf(id: string): Promise<readonly string[]> {
  const store = imagesStoreDir(id);
  return (await exists(store)) ? [store, layerDir(id)] : [layerDir(id)];
}

/** Reads the mounts of every process, because each machine mounts its overlay in its own namespace. */
async function mountedImages(procDir: string): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  for (const pid of (await readdir(procDir)).filter((name) => /^\d+$/.test(name))) {
    const mounts = await readTextOrUndefined(join(procDir, pid, 'mountinfo')).catch((error: NodeJS.ErrnoException) => {
      // A zombie has no mount namespace.
      if (error.code === 'EINVAL') return undefined;
      throw error;
    });
    for (const id of mounts?.match(/(?<=\/(?:layers|images-store)\/)[0-9a-f]{16}/g) ?? []) ids.add(id);
  }
  return ids;
}

/** Renames first, so that an interruption leaves nothing that looks complete. The next bake deletes such leftovers. */
async function deleteImage(ctx: Context, id: string): Promise<void> {
  const directories = await directoriesOf(id);
  const aside = (path: string): string => `${path}.${process.pid}.tmp`;
  await requireDeletable(ctx, ...directories);
  for (const path of directories) await rename(path, aside(path));
  await deleteTrees(ctx, ...directories.map(aside));
  ctx.emit('note', { text: `deleted the unused node image ${id} from the cache` });
}
