// Node images of local machines, with binaries and container images, like cloud images of virtual machines.
import { chmod, copyFile, link, lstat, mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { withProgress } from '../../../artifacts/progress.ts';
import type { BinaryArtifact, CachedArtifact } from '../../../artifacts/types.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { exists } from '../../../core/files/file.ts';
import { withLock } from '../../../core/files/lock.ts';
import { syncTree } from '../../../core/files/sync-tree.ts';
import { count } from '../../../core/terminal/format.ts';
import { BINARIES_STAMP } from '../../../node/facts/facts.ts';
import { digest, imagesStoreDir, layerDir, nodeImagesLock } from '../layout.ts';
import { deleteTrees, deleteUnfinished } from '../trees.ts';
import { buildStore, type CachedImage, type ImportTools } from './images-store.ts';
import { findImagePart, markImageUsed } from './kept-images.ts';

/** Machines share the image's read-only layer of binaries, and start with a copy of its containerd store. */
export interface NodeImage {
  /** A digest of its content. */
  readonly id: string;
  /** containerd's root with the images. */
  readonly storeDir: string;
}

type CachedBinary = CachedArtifact & { readonly artifact: BinaryArtifact };

const isBinary = (cached: CachedArtifact): cached is CachedBinary => cached.artifact.kind === 'binary';
const isImage = (cached: CachedArtifact): cached is CachedImage => cached.artifact.kind === 'image';

export function nodeImageId(cached: readonly CachedArtifact[]): string {
  const lines = [
    ...cached.filter(isBinary).map(({ artifact, sha256 }) => `${artifact.installPath} ${sha256}`),
    ...cached.filter(isImage).map(({ artifact, sha256 }) => `${artifact.reference} ${sha256}`),
  ];
  return digest(['layout 2', ...lines.sort()].join('\n'));
}

/**
 * Makes the node image with these artifacts if it does not exist. Container images need containerd and ctr among the
 * artifacts, for the import. Throws ARTIFACT_CORRUPT, ARTIFACT_UNAVAILABLE.
 */
export async function bakeNodeImage(ctx: Context, cached: readonly CachedArtifact[]): Promise<NodeImage> {
  const id = nodeImageId(cached);
  return withLock(ctx, nodeImagesLock(), 'the node image', async () => {
    const image = (await findImage(id)) ?? (await bake(ctx, id, cached));
    await markImageUsed(id);
    return image;
  });
}

/** The layer is renamed into place last. It can outlive the store, which is deleted with the cache. */
async function findImage(id: string): Promise<NodeImage | undefined> {
  const image = { id, storeDir: imagesStoreDir(id) };
  const isWhole = (await exists(image.storeDir)) && (await findImagePart('layers', id)) !== undefined;
  return isWhole ? image : undefined;
}

async function bake(ctx: Context, id: string, cached: readonly CachedArtifact[]): Promise<NodeImage> {
  const start = Date.now();
  const storeDir = imagesStoreDir(id);
  const images = cached.filter(isImage);
  const temporary = (path: string) => join(dirname(path), `.${id}.${process.pid}.tmp`);
  const [layer, store] = [temporary(layerDir(id)), temporary(storeDir)];
  await clearLeftovers(ctx, id);
  try {
    await mkdir(layer, { recursive: true, mode: 0o755 });
    await mkdir(store, { recursive: true, mode: 0o700 });
    await fillLayer(layer, cached.filter(isBinary));
    if (images.length > 0) await importImages(ctx, toolsFrom(cached), images, store);
    for (const path of [layer, store]) await syncTree(ctx, path);
    await rename(store, storeDir);
    if ((await findImagePart('layers', id)) === undefined) await rename(layer, layerDir(id));
  } finally {
    for (const path of [layer, store]) await rm(path, { recursive: true, force: true });
  }
  ctx.emit('artifact.ready', { artifact: 'node-image', source: 'pack', durationMs: Date.now() - start });
  return { id, storeDir };
}

/** Deletes leftovers of killed runs, and a store whose layer is missing. Machines keep their own hard links. */
async function clearLeftovers(ctx: Context, id: string): Promise<void> {
  for (const path of [layerDir(id), imagesStoreDir(id)]) await deleteUnfinished(ctx, dirname(path));
  await deleteTrees(ctx, imagesStoreDir(id));
}

async function fillLayer(layer: string, binaries: readonly CachedBinary[]): Promise<void> {
  for (const { artifact, path } of binaries) {
    const target = join(layer, artifact.installPath);
    await mkdir(dirname(target), { recursive: true, mode: 0o755 });
    await linkOrCopy(path, target);
  }
  const stamp = Object.fromEntries(
    binaries
      .map(({ artifact, sha256 }) => [artifact.installPath, { version: artifact.version, sha256 }] as const)
      .sort(),
  );
  await mkdir(dirname(join(layer, BINARIES_STAMP)), { recursive: true, mode: 0o755 });
  await writeFile(join(layer, BINARIES_STAMP), `${JSON.stringify(stamp, null, 2)}\n`, { mode: 0o644 });
}

/** A hard link shares its mode with the cached file, so the mode must already be correct. */
async function linkOrCopy(path: string, target: string): Promise<void> {
  const { mode } = await lstat(path);
  if ((mode & 0o7777) === 0o755) {
    const linked = await link(path, target).then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        if (error.code === 'EXDEV' || error.code === 'EMLINK' || error.code === 'EPERM') return false;
        throw error;
      },
    );
    if (linked) return;
  }
  await copyFile(path, target);
  await chmod(target, 0o755);
}

function toolsFrom(cached: readonly CachedArtifact[]): ImportTools {
  const find = (name: string) => {
    const found = cached.filter(isBinary).find(({ artifact }) => artifact.name === name);
    if (found) return found.path;
    throw new QuorateError('ARTIFACT_UNAVAILABLE', `images cannot be imported without ${name}`);
  };
  return { containerd: find('containerd'), ctr: find('ctr') };
}

async function importImages(
  ctx: Context,
  tools: ImportTools,
  images: readonly CachedImage[],
  store: string,
): Promise<void> {
  const total = images.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  let done = 0;
  await withProgress(ctx, 'node-image', 'bake', { detail: `importing ${count(images.length, 'image')}` }, (update) =>
    buildStore(ctx, tools, images, store, ({ artifact, sizeBytes }) => {
      done += sizeBytes;
      update({ fraction: done / total, detail: `imported ${artifact.reference}` });
    }),
  );
}
