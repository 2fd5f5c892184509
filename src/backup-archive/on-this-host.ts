// Copies of backups on the operator's host, for clusters in which no second control plane can keep one.
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { stateDir } from '../core/files/paths.ts';
import { fileSize } from '../core/files/scratch.ts';
import { ARCHIVE_SUFFIXES } from '../spec/settings/backup-ciphers.ts';
import type { ListedArchive } from './bucket.ts';
import { LABEL_SUFFIX } from './format.ts';

export function copiesDirectory(cluster: string): string {
  return join(stateDir(), 'backup-copies', cluster);
}

/** The archives that have a label. Throws if the directory exists and cannot be read. */
export async function listCopies(cluster: string): Promise<readonly ListedArchive[]> {
  const directory = copiesDirectory(cluster);
  const files = await readdir(directory).catch((error: NodeJS.ErrnoException): string[] => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  const listed: ListedArchive[] = [];
  for (const file of files.filter((one) => one.endsWith(LABEL_SUFFIX))) {
    const name = file.slice(0, -LABEL_SUFFIX.length);
    for (const suffix of ARCHIVE_SUFFIXES) {
      const sizeBytes = await fileSize(join(directory, name + suffix));
      if (sizeBytes !== undefined)
        listed.push({ name, sizeBytes, label: await readFile(join(directory, file), 'utf8') });
    }
  }
  return listed;
}

/** Labels go first, so that an interrupted removal leaves nothing that is listed. */
export async function removeCopies(cluster: string, names: readonly string[]): Promise<void> {
  for (const name of names)
    for (const suffix of [LABEL_SUFFIX, ...ARCHIVE_SUFFIXES])
      await rm(join(copiesDirectory(cluster), name + suffix), { force: true });
}
