// OCI image layouts in tar archives (opencontainers/image-spec, image-layout.md), for `ctr images import`.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type Pack, pack } from 'tar-stream';
import * as z from 'zod';
import type { Context } from '../core/context.ts';
import { TAR_OWNER } from '../core/formats/tar.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { type CacheEntry, fileKey, makeStagingDir, mapDiskFullError, storeInCache } from './cache.ts';
import { archOf } from './platform.ts';
import type { ImageArtifact } from './types.ts';

export interface ImageConfig {
  readonly reference: string;
  readonly architecture: string;
  readonly entrypoint: readonly string[];
  readonly cmd?: readonly string[];
  /** `NAME=value` entries in addition to PATH. */
  readonly env?: readonly string[];
  /** uid[:gid]; absent means root. */
  readonly user?: string;
}

/** Points to a blob (opencontainers/image-spec, descriptor.md). */
export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

const TYPES = {
  config: 'application/vnd.oci.image.config.v1+json',
  layer: 'application/vnd.oci.image.layer.v1.tar',
  manifest: 'application/vnd.oci.image.manifest.v1+json',
  index: 'application/vnd.oci.image.index.v1+json',
} as const;
const PATH = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Author in the history of images that quorate packs. */
const AUTHOR = 'quorate';

/** An image with one uncompressed layer, and the digest that runtimes show. Reads the files once, to hash them. */
export async function imageArchive(
  config: ImageConfig,
  layerFiles: readonly TarEntry[],
): Promise<{ readonly entries: readonly TarEntry[]; readonly digest: string }> {
  const layer: Descriptor = { mediaType: TYPES.layer, ...(await measure(tarStream(layerFiles))) };
  const configJson = JSON.stringify(configOf(config, layer));
  const configDescriptor = describe(TYPES.config, configJson);
  const manifestJson = JSON.stringify({
    schemaVersion: 2,
    mediaType: TYPES.manifest,
    config: configDescriptor,
    layers: [layer],
  });
  const manifest = describe(TYPES.manifest, manifestJson);
  const content = () => tarStream(layerFiles);
  const blobs: readonly TarEntry[] = [
    { type: 'file', path: blobPath(layer), mode: 0o644, size: layer.size, content },
    textEntry(blobPath(configDescriptor), configJson),
    textEntry(blobPath(manifest), manifestJson),
  ];
  return { entries: layoutEntries(config, manifest, blobs), digest: manifest.digest };
}

/** The whole archive: `blobs` are the manifest and all that it points to. */
export function layoutEntries(
  image: Pick<ImageConfig, 'reference' | 'architecture'>,
  manifest: Descriptor,
  blobs: readonly TarEntry[],
): readonly TarEntry[] {
  return [
    { type: 'directory', path: 'blobs', mode: 0o755 },
    { type: 'directory', path: 'blobs/sha256', mode: 0o755 },
    ...[...blobs].sort((a, b) => (a.path < b.path ? -1 : 1)),
    textEntry('index.json', indexJson(image, manifest)),
    textEntry('oci-layout', '{"imageLayoutVersion":"1.0.0"}'),
  ];
}

function configOf(config: ImageConfig, layer: Descriptor) {
  return {
    // Fixed, so that the digest depends only on the content.
    created: '1970-01-01T00:00:00Z',
    architecture: config.architecture,
    os: 'linux',
    config: {
      Env: [PATH, ...(config.env ?? [])],
      Entrypoint: config.entrypoint,
      Cmd: config.cmd,
      User: config.user,
      WorkingDir: '/',
    },
    rootfs: { type: 'layers', diff_ids: [layer.digest] },
    history: [{ created: '1970-01-01T00:00:00Z', created_by: AUTHOR }],
  };
}

/** containerd takes the image's name from the first annotation; the second is part of the specification. */
function indexJson(image: Pick<ImageConfig, 'reference' | 'architecture'>, manifest: Descriptor): string {
  const tag = image.reference.slice(image.reference.lastIndexOf(':') + 1);
  const annotations = { 'io.containerd.image.name': image.reference, 'org.opencontainers.image.ref.name': tag };
  const platform = { architecture: image.architecture, os: 'linux' };
  return JSON.stringify({
    schemaVersion: 2,
    mediaType: TYPES.index,
    manifests: [{ ...manifest, annotations, platform }],
  });
}

function describe(mediaType: string, json: string): Descriptor {
  const digest = `sha256:${createHash('sha256').update(json).digest('hex')}`;
  return { mediaType, digest, size: Buffer.byteLength(json) };
}

export function blobPath(descriptor: Pick<Descriptor, 'digest'>): string {
  return `blobs/${descriptor.digest.replace(':', '/')}`;
}

async function measure(chunks: AsyncIterable<Uint8Array>): Promise<Pick<Descriptor, 'digest' | 'size'>> {
  const hash = createHash('sha256');
  let size = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    size += chunk.length;
  }
  return { digest: `sha256:${hash.digest('hex')}`, size };
}

export type TarEntry =
  | { readonly type: 'directory'; readonly path: string; readonly mode: number }
  | { readonly type: 'symlink'; readonly path: string; readonly mode: number; readonly target: string }
  | {
      readonly type: 'file';
      readonly path: string;
      readonly mode: number;
      readonly size: number;
      /** `size` bytes exactly. */
      readonly content: () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
    };

export function textEntry(path: string, text: string | Uint8Array, mode = 0o644): TarEntry {
  const bytes = typeof text === 'string' ? Buffer.from(text) : text;
  return { type: 'file', path, mode, size: bytes.length, content: () => [bytes] };
}

/** Streams a file of this host; `size` as from stat. */
export function fileEntry(path: string, source: string, size: number, mode: number): TarEntry {
  return { type: 'file', path, mode, size, content: () => createReadStream(source, { highWaterMark: 1024 * 1024 }) };
}

/** A symbolic link. */
export function linkEntry(path: string, target: string): TarEntry {
  return { type: 'symlink', path, mode: 0o777, target };
}

/** Throws when a file's content does not have the announced size. */
export function tarStream(entries: Iterable<TarEntry>): AsyncIterable<Uint8Array> {
  const tar = pack();
  fill(tar, entries).catch((error: Error) => tar.destroy(error));
  return tar as AsyncIterable<Uint8Array>;
}

async function fill(tar: Pack, entries: Iterable<TarEntry>): Promise<void> {
  for (const entry of entries) {
    const { path, mode, type } = entry;
    const header = { ...TAR_OWNER, mode, type };
    await new Promise<void>((resolve, reject) => {
      const done = (error?: Error | null) => (error ? reject(error) : resolve());
      if (entry.type === 'directory') {
        tar.entry({ ...header, name: `${path}/` }, done);
        return;
      }
      if (entry.type === 'symlink') {
        tar.entry({ ...header, name: path, linkname: entry.target }, done);
        return;
      }
      const sink = tar.entry({ ...header, name: path, size: entry.size }, done);
      const content = Readable.from(wholeContent(entry));
      content.on('error', (error) => tar.destroy(error));
      sink.on('error', reject);
      content.pipe(sink as unknown as NodeJS.WritableStream);
      sink.on('close', () => content.destroy());
    });
  }
  tar.finalize();
}

async function* wholeContent({ path, size, content }: TarEntry & { readonly type: 'file' }) {
  let found = 0;
  for await (const chunk of content()) {
    found += chunk.length;
    yield chunk;
  }
  if (found !== size) throw new Error(`${path} has ${found} bytes, expected ${size}`);
}

const BLOCK = 512;
const indexSchema = z.object({ manifests: z.array(z.object({ digest: z.string() })).min(1) });

/** The digest of the image in an archive, read from its index. Undefined if there is none. */
export async function archiveDigest(path: string): Promise<string | undefined> {
  return await readArchive(path, digestOf);
}

/** Whether quorate packed the image in an archive, and not upstream. Undefined if there is none. */
export async function isLocallyBuilt(path: string): Promise<boolean | undefined> {
  return await readArchive(path, async (file) => {
    const manifest = manifestSchema.parse(await readJson(file, blobPath({ digest: (await digestOf(file)) ?? '' })));
    const { history = [] } = configSchema.parse(await readJson(file, blobPath(manifest.config)));
    return history.some(({ created_by }) => created_by === AUTHOR);
  });
}

const manifestSchema = z.object({ config: z.object({ digest: z.string() }) });
const configSchema = z.object({ history: z.array(z.object({ created_by: z.string().optional() })).optional() });

async function digestOf(file: FileHandle): Promise<string | undefined> {
  return indexSchema.parse(await readJson(file, 'index.json')).manifests[0]?.digest;
}

async function readArchive<T>(path: string, read: (file: FileHandle) => Promise<T>): Promise<T | undefined> {
  const file = await open(path, 'r').catch(() => undefined);
  try {
    return file && (await read(file));
  } catch {
    return undefined;
  } finally {
    await file?.close();
  }
}

async function readJson(file: FileHandle, entry: string): Promise<unknown> {
  return JSON.parse(String(await readEntry(file, entry)));
}

/** Where an entry's content lies in the archive. */
interface Span {
  readonly name: string;
  readonly position: number;
  readonly size: number;
}

async function* spansOf(file: FileHandle): AsyncGenerator<Span> {
  for (let position = 0; ;) {
    const header = await readAt(file, position, BLOCK);
    const name = header.toString('latin1', 0, 100).replace(/\0.*$/s, '');
    if (name === '') return;
    const size = Number.parseInt(header.toString('latin1', 124, 136), 8);
    yield { name, position: position + BLOCK, size };
    position += BLOCK + Math.ceil(size / BLOCK) * BLOCK;
  }
}

async function readEntry(file: FileHandle, wanted: string): Promise<Buffer | undefined> {
  for await (const { name, position, size } of spansOf(file)) if (name === wanted) return readAt(file, position, size);
  return undefined;
}

/** A blob, or the few bytes between two. */
export type ArchivePart = { readonly sha256: string; readonly sizeBytes: number } | Buffer;

/** The whole archive, in order. Undefined if it cannot be read, or has no blob. */
export async function splitArchive(path: string): Promise<readonly ArchivePart[] | undefined> {
  return await readArchive(path, async (file) => {
    const parts: ArchivePart[] = [];
    let end = 0;
    for await (const { name, position, size } of spansOf(file)) {
      const [, sha256] = /^blobs\/sha256\/(\w+)$/.exec(name) ?? [];
      if (sha256 === undefined) continue;
      parts.push(await readAt(file, end, position - end), { sha256, sizeBytes: size });
      end = position + size;
    }
    return end === 0 ? undefined : [...parts, await readAt(file, end, (await file.stat()).size - end)];
  });
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}

/** Stores an image in the cache. Throws DISK_FULL, ABORTED. */
export async function storeArchive(
  ctx: Context,
  artifact: ImageArtifact,
  entries: readonly TarEntry[],
  record: Omit<Parameters<typeof storeInCache>[2], 'sha256'>,
): Promise<CacheEntry> {
  const staging = await makeStagingDir(`image-${artifact.name}-${archOf(artifact)}`);
  try {
    const path = join(staging, 'image.tar');
    const sha256 = await mapDiskFullError(path, () => writeStream(ctx, path, tarStream(entries)));
    return await storeInCache(fileKey(artifact), path, { ...record, sha256 });
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** Returns the sha256. */
async function writeStream(ctx: Context, path: string, chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256');
  const file = await open(path, 'w');
  try {
    for await (const chunk of chunks) {
      throwIfAborted(ctx);
      hash.update(chunk);
      await file.writeFile(chunk);
    }
  } finally {
    await file.close();
  }
  return hash.digest('hex');
}
