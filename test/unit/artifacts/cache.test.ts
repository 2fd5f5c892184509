import { chown, readdir, readFile, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  artifactsDir,
  cachePath,
  lookUpCache,
  makeStagingDir,
  mapDiskFullError,
  storeInCache,
  verifyCacheEntry,
} from '../../../src/artifacts/cache.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { useSandbox } from './support/sandbox.ts';

const KEY = { name: 'kubelet', version: 'v1.36.3', file: 'kubelet' };

async function put(content: string, recipe?: string) {
  const path = join(await makeStagingDir('test'), 'file');
  await writeFile(path, content);
  return await storeInCache(KEY, path, { source: 'build', tookMs: 12.4, ...(recipe === undefined ? {} : { recipe }) });
}

describe('cache', () => {
  useSandbox();

  it('has nothing at first', async () => {
    expect(await lookUpCache(KEY)).toEqual({ state: 'missing' });
  });

  it('stores a file by name and version, executable, with its sha256 and origin beside it', async () => {
    const entry = await put('hello\n');
    expect(entry.path).toBe(join(artifactsDir(), 'kubelet/v1.36.3/kubelet'));
    expect((await stat(entry.path)).mode & 0o777).toBe(0o755);
    expect(JSON.parse(await readFile(`${entry.path}.json`, 'utf8'))).toMatchObject({
      sha256: '5891b5b522d5df086d0ff0b110fbd9d21bb4fc7163af34d08286a2e846f6be03',
      sizeBytes: 6,
      source: 'build',
      tookMs: 12,
    });
    expect(await lookUpCache(KEY)).toMatchObject({ state: 'cached', entry: { sha256: entry.sha256 } });
  });

  describe.runIf(process.geteuid?.() === 0)('a binary that belongs to another user', () => {
    it('becomes ours when it is stored', async () => {
      const path = join(await makeStagingDir('test'), 'file');
      await writeFile(path, 'hello\n');
      await chown(path, 1000, 1000);
      expect(await stat((await storeInCache(KEY, path, { source: 'bundle', tookMs: 1 })).path)).toMatchObject({
        uid: 0,
      });
    });

    it.each([
      ['hello\n', 'cached'],
      ['jello\n', 'corrupt'],
    ])('with the content %j and the recorded time is %s, and no longer theirs', async (content, state) => {
      const { path } = await put('hello\n');
      await utimes(path, 1_000, 1_000);
      await lookUpCache(KEY);
      await chown(path, 1000, 1000);
      await writeFile(path, content);
      await utimes(path, 1_000, 1_000);
      expect(await lookUpCache(KEY)).toMatchObject({ state });
      expect(await stat(path)).toMatchObject({ uid: 0, gid: 0 });
    });
  });

  it('leaves no temporary file beside a stored one', async () => {
    const { path } = await put('hello\n');
    expect((await readdir(join(path, '..'))).sort()).toEqual(['kubelet', 'kubelet.json']);
  });

  it('takes a file without its sidecar for missing: the writer was killed between the two', async () => {
    await put('hello\n');
    await writeFile(`${cachePath(KEY)}.json`, '{"sha256": "58');
    expect(await lookUpCache(KEY)).toEqual({ state: 'missing' });
  });

  it('sees at once that a file was cut short', async () => {
    await put('hello\n');
    await writeFile(cachePath(KEY), 'hel');
    expect(await lookUpCache(KEY)).toMatchObject({ state: 'corrupt', reason: '3 bytes, recorded 6' });
  });

  it('sees at once that a file of the same length was written over', async () => {
    await put('hello\n');
    await writeFile(cachePath(KEY), 'hellO\n');
    expect(await lookUpCache(KEY)).toMatchObject({ state: 'corrupt' });
  });

  it('accepts a file whose time changed but whose content did not', async () => {
    const { path } = await put('hello\n');
    await utimes(path, 1_000, 1_000);
    expect(await lookUpCache(KEY)).toMatchObject({ state: 'cached', entry: { mtimeMs: 1_000_000 } });
    expect(JSON.parse(await readFile(`${path}.json`, 'utf8'))).toMatchObject({ mtimeMs: 1_000_000 });
  });

  it('finds silent damage by the full check only, and remembers it', async () => {
    const { path } = await put('hello\n');
    const { atime, mtime } = await stat(path);
    await writeFile(path, 'hellO\n');
    await utimes(path, atime, mtime);
    // utimes keeps microseconds only in part; the recorded time must match for the quick look to pass.
    const sidecar = JSON.parse(await readFile(`${path}.json`, 'utf8'));
    await writeFile(`${path}.json`, JSON.stringify({ ...sidecar, mtimeMs: (await stat(path)).mtimeMs }));
    expect(await lookUpCache(KEY)).toMatchObject({ state: 'cached' });
    expect(await verifyCacheEntry(KEY)).toMatchObject({ state: 'corrupt' });
    expect(await lookUpCache(KEY)).toMatchObject({ state: 'corrupt' });
  });

  it('takes an image that was packed by another recipe for missing', async () => {
    await put('hello\n', 'recipe-1');
    expect(await lookUpCache(KEY, ['recipe-0', 'recipe-1'])).toMatchObject({ state: 'cached' });
    expect(await lookUpCache(KEY, ['recipe-2'])).toEqual({ state: 'missing' });
  });
});

describe('a full disk', () => {
  const failing = (error: unknown) =>
    mapDiskFullError('/cache', () => Promise.reject(error)).catch((thrown) => thrown.code);
  const command = (said: string) => new QuorateError('COMMAND_FAILED', `tar exited with code 2: ${said}`);

  it('is recognised in errors of the system and of commands', async () => {
    expect(await failing(Object.assign(new Error('write'), { code: 'ENOSPC' }))).toBe('DISK_FULL');
    expect(await failing(command('tar: x: Cannot write: No space left on device'))).toBe('DISK_FULL');
    expect(await failing(command("E: You don't have enough free space in /cache/."))).toBe('DISK_FULL');
    expect(await failing(command('tar: x: Cannot open: Permission denied'))).toBe('COMMAND_FAILED');
  });
});
