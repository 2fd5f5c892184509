// A file that cannot be replaced by another one: mounted by itself into a container, or in another user's directory.
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { replaceUserFile } from '../../../../src/core/files/atomic-file.ts';

vi.mock('node:fs/promises', async (original) => ({
  ...(await original<typeof import('node:fs/promises')>()),
  rename: () => Promise.reject(Object.assign(new Error('EBUSY: resource busy or locked'), { code: 'EBUSY' })),
}));

it('a file that cannot be renamed over is overwritten in place', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-mounted-'));
  const path = join(directory, 'cluster.yaml');
  try {
    writeFileSync(path, 'old, and longer than the new one', { mode: 0o640 });
    const { ino } = statSync(path);
    await replaceUserFile(path, 'new');
    expect(readFileSync(path, 'utf8')).toBe('new');
    expect(statSync(path)).toMatchObject({ ino, mode: 0o100640 });
    expect(readdirSync(directory)).toEqual(['cluster.yaml']);
    await expect(replaceUserFile(join(directory, 'other'), 'new')).rejects.toThrow('EBUSY');
  } finally {
    rmSync(directory, { recursive: true });
  }
});
