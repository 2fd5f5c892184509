// What travels to machines behind a network instead of an image archive.
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { layerEntries } from '../../../src/artifacts/build/images.ts';
import { cachePath, fileKey, withCacheLock } from '../../../src/artifacts/cache.ts';
import { compressedCopy } from '../../../src/artifacts/compressed.ts';
import { imageArchive, storeArchive, textEntry } from '../../../src/artifacts/oci.ts';
import type { CachedArtifact, ImageArtifact } from '../../../src/artifacts/types.ts';
import { recordingContext, useSandbox } from './support/sandbox.ts';

const ARTIFACT: ImageArtifact = {
  kind: 'image',
  name: 'cilium',
  version: 'v1.20.5',
  reference: 'quay.io/cilium/cilium:v1.20.5',
};
const LARGE = 9 * 1024 * 1024;

const compressedArchive = async (...args: Parameters<typeof compressedCopy>) => (await compressedCopy(...args))?.path;

/** An image with one file, as quorate packs it into the cache. */
async function pack(content: string, artifact = ARTIFACT): Promise<CachedArtifact> {
  const config = { reference: artifact.reference, architecture: 'amd64', entrypoint: ['/agent'] };
  const { entries } = await imageArchive(config, layerEntries([textEntry('agent', content)]));
  const { ctx } = recordingContext();
  return { artifact, ...(await storeArchive(ctx, artifact, entries, { source: 'pack', tookMs: 0 })) };
}

describe('the compressed copy of an archive', () => {
  const sandbox = useSandbox();
  const { ctx } = recordingContext();

  it('has the same content, and is made once for all machines', async () => {
    const archive = await pack('x'.repeat(LARGE));
    const [path = '', same] = await Promise.all([compressedArchive(ctx, archive), compressedArchive(ctx, archive)]);
    expect(same).toBe(path);
    expect(gunzipSync(await readFile(path)).equals(await readFile(archive.path))).toBe(true);
    expect((await stat(path)).size).toBeLessThan(archive.sizeBytes / 3);
    const { ino } = await stat(path);
    expect(await compressedArchive(ctx, archive)).toBe(path);
    expect((await stat(path)).ino).toBe(ino);
  });

  it('is replaced with its archive', async () => {
    await compressedArchive(ctx, await pack('x'.repeat(LARGE)));
    const archive = await pack('y'.repeat(LARGE));
    const path = (await compressedArchive(ctx, archive)) ?? '';
    expect(gunzipSync(await readFile(path)).equals(await readFile(archive.path))).toBe(true);
    const names = ['cilium.oci.tar', 'cilium.oci.tar.gz', 'cilium.oci.tar.gz.json', 'cilium.oci.tar.json'];
    expect((await readdir(dirname(path))).sort()).toEqual(names);
  });

  it('does not exist for small images, and for those of a registry', async () => {
    expect(await compressedArchive(ctx, await pack('small'))).toBeUndefined();
    const pulled = join(sandbox.dir, 'pulled.tar');
    await writeFile(pulled, Buffer.alloc(LARGE));
    const archive = { artifact: ARTIFACT, path: pulled, sha256: 'ff', sizeBytes: LARGE };
    expect(await compressedArchive(ctx, archive)).toBeUndefined();
  });

  it('is left out where the cache has no place for it', async () => {
    const archive = await pack('x'.repeat(LARGE));
    process.env.QUORATE_CACHE_DIR = join(cachePath(fileKey(ARTIFACT)), 'a-file-is-no-directory');
    expect(await compressedArchive(ctx, archive)).toBeUndefined();
  });

  it('is left out while a build holds the cache, so that up does not wait', async () => {
    const archive = await pack('x'.repeat(LARGE));
    expect(await withCacheLock(ctx, () => compressedArchive(ctx, archive))).toBeUndefined();
    expect(await compressedArchive(ctx, archive)).toMatch(/\.gz$/);
  });

  it('is made for each of several archives that are wanted at once', async () => {
    const other = { ...ARTIFACT, name: 'cilium-operator' };
    const archives = [await pack('x'.repeat(LARGE)), await pack('y'.repeat(LARGE), other)];
    const paths = await Promise.all(archives.map((archive) => compressedArchive(ctx, archive)));
    expect(paths).toEqual(archives.map(({ path }) => `${path}.gz`));
  });

  it('is given up when the run is stopped', async () => {
    const stopped = recordingContext();
    stopped.abort();
    await expect(compressedArchive(stopped.ctx, await pack('x'.repeat(LARGE)))).rejects.toMatchObject({
      code: 'ABORTED',
    });
  });
});
