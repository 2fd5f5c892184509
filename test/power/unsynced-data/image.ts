// An image with the shape of an application's: a base system, a runtime, libraries, the program and its settings.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { goArch } from '../../../src/artifacts/platform.ts';
import { packFiles } from '../../../src/core/formats/tar.ts';
import { digestOf, type RemoteImage, TYPES } from '../../helpers/artifacts/registry.ts';

const LAYERS = [
  { files: 1_000, kib: 40 },
  { files: 3, kib: 12_288 },
  { files: 500, kib: 16 },
  { files: 1, kib: 16_384 },
  { files: 5, kib: 1 },
] as const;

export interface TestImage {
  readonly remote: RemoteImage;
  /** The digests of its files. */
  readonly files: readonly string[];
}

export async function applicationImage(): Promise<TestImage> {
  const layers = LAYERS.map(({ files, kib }, layer) =>
    // Hexadecimal digits compress to about half, as binaries do.
    Array.from({ length: files }, (_, index) => ({
      name: `${layer}/${index % 50}/${index}`,
      mode: 0o644,
      content: randomBytes(kib * 512).toString('hex'),
    })),
  );
  const tars = await Promise.all(layers.map(packFiles));
  const blobs = tars.map((tar) => gzipSync(tar, { level: 1 }));
  const rootfs = { type: 'layers', diff_ids: tars.map(digestOf) };
  const config = Buffer.from(JSON.stringify({ architecture: goArch(), os: 'linux', rootfs }));
  const describe = (mediaType: string, blob: Buffer) => ({ mediaType, digest: digestOf(blob), size: blob.length });
  const text = JSON.stringify({
    schemaVersion: 2,
    mediaType: TYPES.oci.manifest,
    config: describe(TYPES.oci.config, config),
    layers: blobs.map((blob) => describe(TYPES.oci.layer, blob)),
  });
  const manifest = { type: TYPES.oci.manifest, text };
  return {
    remote: { index: manifest, manifests: { amd64: manifest, arm64: manifest }, blobs: [...blobs, config] },
    files: layers.flat().map(({ content }) => digestOf(content)),
  };
}

/** How many of the files no snapshot of containerd has. */
export async function countDamaged(root: string, files: readonly string[]): Promise<number> {
  const snapshots = join(root, 'io.containerd.snapshotter.v1.overlayfs/snapshots');
  const missing = new Set(files);
  for (const entry of await readdir(snapshots, { recursive: true, withFileTypes: true })) {
    if (entry.isFile()) missing.delete(digestOf(readFileSync(join(entry.parentPath, entry.name))));
  }
  return missing.size;
}
