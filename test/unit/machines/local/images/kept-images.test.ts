// Where the image of a machine is: beside its disk while there is a machine, in the cache otherwise.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { silentContext } from '../../../../../src/core/context.ts';
import {
  findImagePart,
  machineLayers,
  releaseImages,
  retainImage,
} from '../../../../../src/machines/local/images/kept-images.ts';
import { machineLayout, rootfsDir } from '../../../../../src/machines/local/layout.ts';
import { writeMachineRecord } from '../../../../../src/machines/local/records.ts';

const ctx = silentContext();
const RECORD = { cluster: 'demo', name: 'cp1', rootfs: 'a1', createdMs: 0 };
const directories: string[] = [];

afterEach(() => {
  delete process.env.QUORATE_CACHE_DIR;
  delete process.env.QUORATE_STATE_DIR;
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

/** A machine whose image is in the cache, below `parent`. */
async function makeMachine(parent: string): Promise<void> {
  const [state, cache] = [tmpdir(), parent].map((path) => mkdtempSync(join(path, 'quorate-images-')));
  directories.push(state as string, cache as string);
  process.env.QUORATE_STATE_DIR = state;
  process.env.QUORATE_CACHE_DIR = cache;
  mkdirSync(rootfsDir('a1'), { recursive: true });
  writeFileSync(join(rootfsDir('a1'), 'file'), 'content');
  mkdirSync(machineLayout('demo', 'cp1').dir, { recursive: true });
  await writeMachineRecord(RECORD);
}

describe('the image of a machine', () => {
  it('leaves the cache with the first machine and returns after the last', async () => {
    await makeMachine(tmpdir());
    expect(await machineLayers(RECORD)).toBeUndefined();
    expect(await retainImage(ctx, RECORD)).toEqual([]);
    expect(existsSync(rootfsDir('a1'))).toBe(false);
    await releaseImages(ctx);
    const [kept = ''] = (await machineLayers(RECORD)) ?? [];
    expect(readFileSync(join(kept, 'file'), 'utf8')).toBe('content');
    rmSync(machineLayout('demo', 'cp1').dir, { recursive: true });
    await releaseImages(ctx);
    expect(await findImagePart('rootfs', 'a1')).toBe(rootfsDir('a1'));
    expect(existsSync(kept)).toBe(false);
  });

  it('is reported as missing when neither the cache nor the state directory has it', async () => {
    await makeMachine(tmpdir());
    rmSync(rootfsDir('a1'), { recursive: true });
    expect(await retainImage(ctx, { ...RECORD, image: 'b2' })).toEqual(['layers', 'rootfs']);
  });

  const memory = '/dev/shm';
  const isOther = existsSync(memory) && statSync(memory).dev !== statSync(tmpdir()).dev;
  it.skipIf(!isOther)('is copied from a cache on another file system, for a machine may run on it', async () => {
    await makeMachine(memory);
    await retainImage(ctx, RECORD);
    const [kept = ''] = (await machineLayers(RECORD)) ?? [];
    expect([kept, rootfsDir('a1')].map((path) => readdirSync(path))).toEqual([['file'], ['file']]);
    rmSync(rootfsDir('a1'), { recursive: true });
    rmSync(machineLayout('demo', 'cp1').dir, { recursive: true });
    await releaseImages(ctx);
    expect([existsSync(kept), existsSync(rootfsDir('a1'))]).toEqual([false, true]);
  });
});
