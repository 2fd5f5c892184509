// Writes files so that a reader, or a power cut, finds either the old or the new content. What a function has
// written is on disk when it returns.
import { randomBytes } from 'node:crypto';
import { type FileHandle, link, open, readlink, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

/** Writes a temporary file beside the target, syncs and renames it. */
export async function writeAtomic(
  path: string,
  content: string | Uint8Array,
  mode: number,
  owner?: { readonly uid: number; readonly gid: number },
): Promise<void> {
  const temporary = temporaryBeside(path);
  try {
    await withFile(await open(temporary, 'wx', 0o600), async (file) => {
      await file.writeFile(content);
      if (owner !== undefined) await file.chown(owner.uid, owner.gid);
      await file.chmod(mode);
    });
    await rename(temporary, path);
    await syncParents(path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

/** Creates a file, with `mode` less the umask. Throws EEXIST if the path exists. */
export async function createFile(path: string, content: string | Uint8Array, mode = 0o666): Promise<void> {
  const create = async (name: string) => withFile(await open(name, 'wx', mode), (file) => file.writeFile(content));
  const temporary = temporaryBeside(path);
  try {
    await create(temporary);
    // Unlike rename(2), link(2) replaces nothing.
    await link(temporary, path);
  } catch (error) {
    // FAT has no links. The other errors come again, and then name the path.
    if (!['EPERM', 'ENOTSUP', 'ENOSYS', 'ENOENT', 'ENOTDIR', 'EACCES', 'EROFS'].includes(codeOf(error))) throw error;
    await create(path);
  } finally {
    await rm(temporary, { force: true }).catch(() => {});
  }
  await syncParents(path);
}

/** Gives a finished file its name. */
export async function moveFile(from: string, to: string): Promise<void> {
  await withFile(await open(from, 'r'));
  await rename(from, to);
  await syncParents(to);
}

/** Syncs a file that was written in place, and its name. */
export async function syncFile(path: string): Promise<void> {
  await withFile(await open(path, 'r'));
  await syncParents(path);
}

/** A name is durable only once its directory is synced (fsync(2)), and any directory above may be new too. */
async function syncParents(path: string): Promise<void> {
  const parent = dirname(resolve(path));
  try {
    await withFile(await open(parent, 'r'));
  } catch (error) {
    // The directory is not this user's, or its file system cannot sync directories.
    if (['EACCES', 'EPERM', 'EINVAL', 'ENOTSUP', 'EROFS', 'EBADF'].includes(codeOf(error))) return;
    throw error;
  }
  if (parent !== dirname(parent)) await syncParents(parent);
}

function temporaryBeside(path: string): string {
  return join(dirname(path), `.quorate-${randomBytes(6).toString('hex')}`);
}

/**
 * Replaces a user's file. Keeps links, the owner and, without `mode`, the permissions. Writes in place if the
 * directory is not writable or the file is a mount of its own.
 */
export async function replaceUserFile(path: string, content: string | Uint8Array, mode?: number): Promise<void> {
  const target = await followLinks(path);
  const old = await stat(target).catch(() => undefined);
  const permissions = mode ?? (old === undefined ? 0o644 : old.mode & 0o7777);
  try {
    await writeAtomic(target, content, permissions, old);
  } catch (error) {
    if (old === undefined || !['EACCES', 'EPERM', 'EBUSY', 'EROFS'].includes(codeOf(error))) throw error;
    await withFile(await open(target, 'r+'), async (file) => {
      if ((old.mode & 0o7777) !== permissions) await file.chmod(permissions);
      const { bytesWritten } = await file.write(Buffer.from(content), 0, undefined, 0);
      await file.truncate(bytesWritten);
    });
  }
}

async function withFile(file: FileHandle, work?: (file: FileHandle) => Promise<void>): Promise<void> {
  try {
    await work?.(file);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** The target of a path, even if the file at the end of its links does not exist. */
async function followLinks(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error;
    const next = await readlink(path).catch(() => undefined);
    return next === undefined ? path : followLinks(resolve(dirname(path), next));
  }
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? '';
}
