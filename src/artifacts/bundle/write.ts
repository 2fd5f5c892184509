// Writes a bundle to a directory. An interrupted write continues with the first file that is not there yet.
import { createHash, type KeyObject } from 'node:crypto';
import { constants } from 'node:fs';
import { copyFile, mkdir, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { syncFile, writeAtomic } from '../../core/files/atomic-file.ts';
import { sha256File } from '../../core/files/file.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { fileKey, mapDiskFullError, relativePath, requireSpace } from '../cache.ts';
import { withProgress } from '../progress.ts';
import type { CachedArtifact } from '../types.ts';
import { type BundleFile, CHECKSUMS_FILE, SIGNATURE } from './format.ts';
import { signatureOf } from './signature.ts';

export interface WriteOptions {
  /** Private: signs the list of checksums. */
  readonly key?: KeyObject;
  /** For tests: the free space of the disk with this directory. */
  readonly freeBytes?: (directory: string) => Promise<number>;
}

/** Throws DISK_FULL before it writes the first file that does not fit, ABORTED. */
export async function writeBundle(
  ctx: Context,
  dir: string,
  files: readonly BundleFile[],
  { key, freeBytes }: WriteOptions = {},
): Promise<void> {
  await mapDiskFullError(dir, () => mkdir(dir, { recursive: true }));
  await withProgress(ctx, 'bundle', 'pack', { detail: 'checking existing files' }, async (update) => {
    const missing: BundleFile[] = [];
    for (const file of files) {
      throwIfAborted(ctx);
      if (!(await isThere(ctx, dir, file))) missing.push(file);
    }
    const total = missing.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    await requireSpace(dir, total, freeBytes);
    // From here on, the directory is not a valid bundle until the new list is written.
    for (const name of [SIGNATURE, CHECKSUMS_FILE]) await rm(join(dir, name), { force: true });
    let done = 0;
    for (const file of missing) {
      throwIfAborted(ctx);
      update({ fraction: done / total, detail: file.path });
      await mapDiskFullError(join(dir, file.path), () => put(ctx, dir, file));
      done += file.sizeBytes;
    }
  });
  const sums = Buffer.from(
    `${files
      .map(({ path, sha256 }) => `${sha256}  ${path}`)
      .sort()
      .join('\n')}\n`,
  );
  await mapDiskFullError(dir, async () => {
    if (key !== undefined) await writeAtomic(join(dir, SIGNATURE), signatureOf(sums, key), 0o644);
    await writeAtomic(join(dir, CHECKSUMS_FILE), sums, 0o644);
  });
}

async function isThere(ctx: Context, dir: string, { path, sizeBytes, sha256 }: BundleFile): Promise<boolean> {
  const target = join(dir, path);
  const size = (await stat(target).catch(() => undefined))?.size;
  return size === sizeBytes && (await sha256File(target, ctx.signal)) === sha256;
}

/**
 * Syncs the file, because users unplug the disk as soon as the command ends. Throws ARTIFACT_CORRUPT if the copy does
 * not match its checksum.
 */
async function put(ctx: Context, dir: string, { path, from, sha256 }: BundleFile): Promise<void> {
  const target = join(dir, path);
  await mkdir(dirname(target), { recursive: true });
  // A file that was written over would keep its old blocks, and its old permissions.
  await rm(target, { force: true });
  if (typeof from === 'string') await copyFile(from, target, constants.COPYFILE_FICLONE);
  else await writeFile(target, from.content);
  await syncFile(target);
  const written = await sha256File(target, ctx.signal);
  if (written === sha256) return;
  const text = `${target} has sha256 ${written} after copying, expected ${sha256}`;
  throw new QuorateError('ARTIFACT_CORRUPT', text, { hint: 'check the source with: quorate artifacts verify' });
}

/** An artifact has the same relative path as in the cache. */
export function artifactFile({ artifact, path, sha256, sizeBytes }: CachedArtifact): BundleFile {
  return { path: relativePath(fileKey(artifact)), from: path, sha256, sizeBytes };
}

export function textFile(path: string, content: string): BundleFile {
  const sha256 = createHash('sha256').update(content).digest('hex');
  return { path, from: { content }, sha256, sizeBytes: Buffer.byteLength(content) };
}

/** A file of this host. Reads it, for its checksum. */
export async function hostFile(path: string, from: string): Promise<BundleFile> {
  const [sha256, { size }] = await Promise.all([sha256File(from), stat(from)]);
  return { path, from, sha256, sizeBytes: size };
}
