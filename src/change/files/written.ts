// Detects manual changes by keeping a copy of each file that quorate writes.
import type { Context } from '../../core/context.ts';
import type { FileContent } from '../../core/files/file.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { WRITTEN_DIR } from '../../node/paths.ts';

export const writtenCopyPath = (path: string): string => `${WRITTEN_DIR}${path}`;

/** Maps the path of a copy to the path of the original file. */
export const originalPath = (path: string): string | undefined =>
  path.startsWith(`${WRITTEN_DIR}/`) ? path.slice(WRITTEN_DIR.length) : undefined;

const copyOf = ({ path, content }: FileContent): FileContent => ({ path: writtenCopyPath(path), content, mode: 0o600 });

/** Writes files and their copies. Use it for every file of the catalogue. */
export function writeManagedFiles(ctx: Context, machine: Machine, files: readonly FileContent[]): Promise<void> {
  return machine.writeFiles(ctx, [...files, ...files.map(copyOf)]);
}

/** Writes only the copies, for files that are up to date. */
export function writeCopies(ctx: Context, machine: Machine, files: readonly FileContent[]): Promise<void> {
  return machine.writeFiles(ctx, files.map(copyOf));
}

/** False without a copy: older versions of quorate kept none. */
export function isChangedByHand({ files }: MachineFacts, path: string): boolean {
  const [seen, written] = [files[path], files[writtenCopyPath(path)]];
  return seen !== undefined && written !== undefined && seen.sha256 !== written.sha256;
}
