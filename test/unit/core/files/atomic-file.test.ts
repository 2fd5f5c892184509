// Files of the user's that are replaced: nothing but their content changes.
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { replaceUserFile } from '../../../../src/core/files/atomic-file.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const directory = useDirectory();
const path = join(directory, 'cluster.yaml');

describe('a file of the user that is replaced', () => {
  it.each([0o600, 0o640, 0o664, 0o444])('keeps its mode %i', async (mode) => {
    writeFileSync(path, 'old');
    chmodSync(path, mode);
    await replaceUserFile(path, 'new');
    expect(readFileSync(path, 'utf8')).toBe('new');
    expect(statSync(path).mode & 0o7777).toBe(mode);
    expect(readdirSync(directory)).toEqual(['cluster.yaml']);
  });

  it.runIf(process.getuid?.() === 0)('keeps its owner', async () => {
    writeFileSync(path, 'old');
    chownSync(path, 1234, 2345);
    await replaceUserFile(path, 'new');
    expect(statSync(path)).toMatchObject({ uid: 1234, gid: 2345 });
  });

  it('keeps its links', async () => {
    mkdirSync(join(directory, 'dotfiles'));
    const real = join(directory, 'dotfiles', 'cluster.yaml');
    writeFileSync(real, 'old', { mode: 0o640 });
    symlinkSync('dotfiles/cluster.yaml', join(directory, 'link'));
    symlinkSync('link', path);
    await replaceUserFile(path, 'new');
    expect(lstatSync(path).isSymbolicLink()).toBe(true);
    expect(readFileSync(real, 'utf8')).toBe('new');
    expect(statSync(real).mode & 0o777).toBe(0o640);
  });

  it('is created at the target of a dangling link', async () => {
    symlinkSync('real', path);
    await replaceUserFile(path, 'new', 0o600);
    expect(lstatSync(path).isSymbolicLink()).toBe(true);
    expect(readFileSync(join(directory, 'real'), 'utf8')).toBe('new');
  });

  it('is refused if links form a loop', async () => {
    symlinkSync('cluster.yaml', path);
    await expect(replaceUserFile(path, 'new')).rejects.toThrow('ELOOP');
  });
});
