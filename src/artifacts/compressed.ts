// Smaller copies of binaries and images, for machines behind a network. Images that are packed here have uncompressed
// layers, so that the same files give the same digest.
import { createReadStream, createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import type { Context } from '../core/context.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import {
  type CacheEntry,
  type FileKey,
  fileKey,
  lookUpCache,
  makeStagingDir,
  storeInCache,
  withCacheLock,
} from './cache.ts';
import { isLocallyBuilt } from './oci.ts';
import type { CachedArtifact } from './types.ts';

/** Below this, a copy would save less than a round trip takes. */
const MIN_BYTES = 1024 * 1024;
/** Higher levels take much longer, and save little. */
const LEVEL = 1;

/** Copies in progress: several machines request the same archive at the same time. */
const pending = new Map<string, Promise<CacheEntry | undefined>>();
/** The most recently started copy. Copies queue here, so that none fails on the lock of another. */
let last: Promise<unknown> = Promise.resolve();

/**
 * An artifact's gzip copy in the cache, which is made once. Undefined if the artifact itself should be sent:
 * it is small or compressed already, or the cache is full or busy. Throws ABORTED.
 */
export async function compressedCopy(ctx: Context, cached: CachedArtifact): Promise<CacheEntry | undefined> {
  if (cached.sizeBytes < MIN_BYTES) return undefined;
  if (cached.artifact.kind === 'image' && !(await isLocallyBuilt(cached.path))) return undefined;
  const running = pending.get(cached.sha256);
  if (running !== undefined) return await running;
  const copy = findOrMake(ctx, cached).finally(() => pending.delete(cached.sha256));
  pending.set(cached.sha256, copy);
  return await copy;
}

async function findOrMake(ctx: Context, cached: CachedArtifact): Promise<CacheEntry | undefined> {
  const archive = fileKey(cached.artifact);
  const key = { ...archive, file: `${archive.file}.gz` };
  const find = async () => {
    const found = await lookUpCache(key, [cached.sha256]);
    return found.state === 'cached' ? found.entry : undefined;
  };
  // A build can hold the cache lock for many minutes, far longer than compression would save.
  const add = () => withCacheLock(ctx, async () => (await find()) ?? (await make(ctx, cached, key)), 'fail');
  try {
    const found = await find();
    if (found !== undefined) return found;
    const copy = last.then(add, add);
    last = copy;
    return await copy;
  } catch {
    throwIfAborted(ctx);
    return undefined;
  }
}

async function make(ctx: Context, { path, sha256 }: CachedArtifact, key: FileKey): Promise<CacheEntry> {
  const start = Date.now();
  const temporary = join(await makeStagingDir(`compress-${key.name}`), key.file);
  const options = { highWaterMark: 1024 * 1024 };
  await pipeline(
    createReadStream(path, options),
    createGzip({ level: LEVEL, chunkSize: options.highWaterMark }),
    createWriteStream(temporary),
    { signal: ctx.signal },
  );
  const record = { source: 'pack' as const, tookMs: Date.now() - start, recipe: sha256 };
  return storeInCache(key, temporary, record);
}
