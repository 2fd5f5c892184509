import { access, constants, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, QuorateError } from './errors.ts';
import { shellQuote } from './text.ts';

/** Checks the file of an option before the work that fills it. Throws USAGE. */
export async function requireWritable(option: string, path: string): Promise<void> {
  const reason = await whyNotWritable(path);
  if (reason === undefined) return;
  throw new QuorateError('USAGE', `${option}: cannot write ${path || '""'}: ${reason}`, {
    hint:
      reason === REASONS.ENOENT ? `create it first: mkdir -p ${shellQuote(dirname(path))}` : 'choose a writable path',
  });
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'the directory does not exist',
  ENOTDIR: 'a path component is not a directory',
  EACCES: 'permission denied',
  EROFS: 'the filesystem is read-only',
};

async function whyNotWritable(path: string): Promise<string | undefined> {
  if (path === '' || path.endsWith('/')) return 'not a file name';
  try {
    const there = await stat(path).catch(() => undefined);
    if (there?.isDirectory()) return 'the path is a directory';
    if (there === undefined && !(await stat(dirname(path))).isDirectory()) return REASONS.ENOTDIR;
    await access(there === undefined ? dirname(path) : path, constants.W_OK);
    return undefined;
  } catch (error) {
    return REASONS[(error as NodeJS.ErrnoException).code ?? ''] ?? messageOf(error);
  }
}
