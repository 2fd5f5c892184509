import {
  existsSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { silentContext } from '../../../../../src/core/context.ts';
import { withLock } from '../../../../../src/core/files/lock.ts';
import { releaseImages, retainImage } from '../../../../../src/machines/local/images/kept-images.ts';
import { bakeNodeImage, nodeImageId } from '../../../../../src/machines/local/images/node-image.ts';
import { pruneNodeImages } from '../../../../../src/machines/local/images/prune-images.ts';
import { imagesStoreDir, layerDir, machineLayout, nodeImagesLock } from '../../../../../src/machines/local/layout.ts';
import { BINARIES_STAMP } from '../../../../../src/node/facts/facts.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';

const ctx = silentContext();
const dir = useDirectory('QUORATE_CACHE_DIR', 'QUORATE_STATE_DIR');
const proc = join(dir, 'proc');
const OLD = nodeImageId([]);
const SPARES = ['a'.repeat(16), 'b'.repeat(16)];
const RECORD = { cluster: 'demo', name: 'cp1', rootfs: 'a1', image: OLD, createdMs: 0 };

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

function makeImage(id: string, hoursAgo: number): void {
  write(join(layerDir(id), BINARIES_STAMP), '{}');
  write(join(imagesStoreDir(id), 'blob'), '');
  const used = new Date(Date.now() - hoursAgo * 3_600_000);
  utimesSync(imagesStoreDir(id), used, used);
}

const entriesOf = (name: string): string[] => readdirSync(join(dir, name)).sort();
const isKept = (): boolean => existsSync(join(imagesStoreDir(OLD), 'blob'));

describe('an old node image in the cache', () => {
  beforeEach(() => {
    mkdirSync(proc);
    makeImage(OLD, 100);
    for (const id of SPARES) makeImage(id, 50);
  });

  it('is deleted, and the two that were used last stay', async () => {
    await pruneNodeImages(ctx, proc);
    expect([entriesOf('layers'), entriesOf('images-store')]).toEqual([SPARES, SPARES]);
  });

  it('is deleted after an interrupted deletion', async () => {
    rmSync(imagesStoreDir(OLD), { recursive: true });
    await pruneNodeImages(ctx, proc);
    expect(entriesOf('layers')).toEqual(SPARES);
  });

  it.each<[string, () => unknown]>([
    ['a stopped machine has it', () => write(machineLayout('demo', 'cp1').record, JSON.stringify(RECORD))],
    ["a machine's record is unreadable", () => write(machineLayout('demo', 'cp1').record, '{')],
    [
      'a process has mounted it',
      () => write(join(proc, '7/mountinfo'), `1 0 0:9 / / rw - overlay quorate rw,lowerdir=${layerDir(OLD)}:/os\n`),
    ],
    ["it lacks quorate's stamp", () => rmSync(join(layerDir(OLD), BINARIES_STAMP))],
    [
      'its store is a link',
      () => {
        renameSync(imagesStoreDir(OLD), join(dir, 'elsewhere'));
        symlinkSync(join(dir, 'elsewhere'), imagesStoreDir(OLD));
        lutimesSync(imagesStoreDir(OLD), 0, 0);
      },
    ],
    [
      'another state directory has it',
      async () => {
        vi.stubEnv('QUORATE_STATE_DIR', join(dir, 'other'));
        await retainImage(ctx, RECORD);
        vi.stubEnv('QUORATE_STATE_DIR', dir);
      },
    ],
    [
      'a command has just asked for it, even if others are newer',
      async () => {
        await bakeNodeImage(ctx, []);
        for (const id of SPARES) makeImage(id, -1);
      },
    ],
    [
      'its cluster has just been removed',
      async () => {
        await retainImage(ctx, RECORD);
        await releaseImages(ctx);
      },
    ],
  ])('stays if %s', async (_, prepare) => {
    await prepare();
    await pruneNodeImages(ctx, proc);
    expect(isKept()).toBe(true);
  });

  it('stays while another command bakes', async () => {
    await withLock(ctx, nodeImagesLock(), 'the node image', () => pruneNodeImages(ctx, proc));
    expect(isKept()).toBe(true);
  });

  it('stays, with a warning, if the mounts cannot be read', async () => {
    const recording = recordingContext();
    await pruneNodeImages(recording, join(dir, 'missing'));
    expect(isKept()).toBe(true);
    expect(JSON.stringify(recording.events)).toContain('unused node images stay in the cache');
  });
});
