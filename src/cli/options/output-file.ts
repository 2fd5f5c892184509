import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { QuorateError } from '../../core/errors.ts';
import { syncFile } from '../../core/files/atomic-file.ts';

/** Writes a file below the directory of --dir, and returns its path. `mode` is for new files. Throws USAGE. */
export async function writeOutputFile(directory: string, name: string, content: string, mode = 0o666): Promise<string> {
  const path = join(directory, name);
  try {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, content, { mode });
    await syncFile(path);
  } catch (cause) {
    throw new QuorateError('USAGE', `cannot write ${path}`, { cause, hint: 'pass another --dir' });
  }
  return path;
}
