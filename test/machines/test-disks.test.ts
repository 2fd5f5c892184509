// The disks of test hosts fail as real ones do, and their faults reach no other file system.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeEach, expect, it } from 'vitest';
import { exists, readTextOrUndefined } from '../../src/core/files/file.ts';
import { LoopDisk } from '../support/hosts/loop-disk.ts';
import { until } from '../support/wait.ts';

let disk: LoopDisk;
const at = (name: string) => join(disk.path, name);

beforeEach(async () => {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-disk-'));
  disk = new LoopDisk(join(directory, 'disk'), { hasWriteCache: true });
  await disk.format();
  return async () => {
    await disk.remove();
    await rm(directory, { recursive: true });
  };
});

async function startHungWrite() {
  await disk.freeze();
  const writer = execa('touch', [at('late')], { reject: false });
  const isWaiting = async () => /State:\s+D/.test(await readFile(`/proc/${writer.pid}/status`, 'utf8'));
  await until('the write waits', isWaiting);
  return { writer };
}

it('keeps only synced data through a power cut', async () => {
  await writeFile(at('synced'), 'kept', { flush: true });
  await writeFile(at('unsynced'), 'lost');
  await disk.powerCycle();
  expect(await readTextOrUndefined(at('synced'))).toBe('kept');
  expect(await readTextOrUndefined(at('unsynced'))).not.toBe('lost');
});

it('returns errors until a power cycle', async () => {
  await disk.fail();
  await expect(writeFile(at('file'), 'text')).rejects.toThrow('EIO');
  await disk.powerCycle();
  await writeFile(at('file'), 'text');
});

it('holds a write while it is frozen', async () => {
  const { writer } = await startHungWrite();
  expect(await exists(at('late'))).toBe(false);
  await disk.resume();
  expect((await writer).exitCode).toBe(0);
});

it('loses power while it is frozen', async () => {
  const { writer } = await startHungWrite();
  await disk.powerCycle();
  expect((await writer).exitCode).toBe(1);
  expect(await exists(at('late'))).toBe(false);
});

it('refuses a directory of another file system', async () => {
  // On a loop disk, so that a broken guard cannot harm this host.
  const unmounted = new LoopDisk(at('directory'));
  await mkdir(unmounted.path);
  await expect(unmounted.fail()).rejects.toThrow('is not the loop mount');
  await expect(unmounted.freeze()).rejects.toThrow('is not the loop mount');
  await writeFile(at('file'), 'text', { flush: true });
});
