import { access, constants, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, QuorateError } from '../errors.ts';
import { shellQuote } from '../text.ts';

/** Checks the file of an option before the work that fills it. Throws USAGE. */
export async function requireWritable(option: string, path: string): Promise<void> {
  const code = await whyNotWritable(path);
  if (code === undefined) return;
  throw new QuorateError('USAGE', `${option}: cannot write ${path || '""'}: ${REASONS[code] ?? code}`, {
    hint: code === 'ENOENT' ? `create it first: mkdir -p ${shellQuote(dirname(path))}` : 'choose a writable path',
  });
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'the directory does not exist',
  ENOTDIR: 'a path component is not a directory',
  EINVAL: 'not a file name',
  EISDIR: 'the path is a directory',
  EACCES: 'permission denied',
  EROFS: 'the filesystem is read-only',
};

/** A key of REASONS, or the system's message. */
async function whyNotWritable(path: string): Promise<string | undefined> {
  if (path === '' || path.endsWith('/')) return 'EINVAL';
  try {
    const there = await stat(path).catch(() => undefined);
    if (there?.isDirectory()) return 'EISDIR';
    if (there === undefined && !(await stat(dirname(path))).isDirectory()) return 'ENOTDIR';
    await access(there === undefined ? dirname(path) : path, constants.W_OK);
    return undefined;
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    return code in REASONS ? code : messageOf(error);
  }
}
