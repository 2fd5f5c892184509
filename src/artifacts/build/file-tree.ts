// Directories of this host as part of an image.
import { readdir, readlink, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { mapLimit } from '../../core/concurrency.ts';
import { fileEntry, linkEntry, type TarEntry } from '../oci.ts';

/** Relative paths of the files and links in a directory, sorted. */
export async function listFilesRecursively(directory: string): Promise<readonly string[]> {
  const found = await readdir(directory, { recursive: true, withFileTypes: true });
  return found
    .filter((entry) => !entry.isDirectory())
    .map((entry) => relative(directory, join(entry.parentPath, entry.name)))
    .sort();
}

/** Only the owner's execute bit is kept. `to` is the directory in the image, without a leading slash. */
export async function treeEntries(directory: string, paths: readonly string[], to = ''): Promise<readonly TarEntry[]> {
  return await mapLimit(paths, 16, async (path) => {
    const source = join(directory, path);
    const link = await readlink(source).catch(() => undefined);
    if (link !== undefined) return linkEntry(join(to, path), link);
    const { mode, size } = await stat(source);
    return fileEntry(join(to, path), source, size, (mode & 0o100) === 0 ? 0o644 : 0o755);
  });
}
