// The artifact cache on this host: artifacts/NAME/VERSION/[PLATFORM/]FILE. A file is valid only with its record,
// FILE.json, which is written last.
import { chmod, chown, mkdir, readFile, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { moveFile, writeAtomic } from '../core/files/atomic-file.ts';
import { sha256File } from '../core/files/file.ts';
import { type LockBusyPolicy, withLock } from '../core/files/lock.ts';
import { cacheDir } from '../core/files/paths.ts';
import { bytes } from '../core/terminal/format.ts';
import { isNative, platformOf } from './platform.ts';
import type { Artifact, FipsModule, Platform } from './types.ts';

/** A file in the cache or in a bundle. */
export interface FileKey {
  readonly name: string;
  readonly version: string;
  readonly file: string;
  /** Absent for files that serve every platform. */
  readonly platform?: Platform;
}

const SUFFIXES: Readonly<Record<Artifact['kind'], string>> = { binary: '', image: '.oci.tar', manifest: '.yaml' };

export function fileKey(artifact: Artifact): FileKey {
  const { kind, name, version } = artifact;
  return { ...(kind === 'manifest' ? { name, version } : binaryKey(artifact)), file: name + SUFFIXES[kind] };
}

interface Build {
  readonly name: string;
  readonly version: string;
  readonly fips?: FipsModule;
  readonly platform?: Platform;
}

export function binaryKey(build: Build): FileKey {
  const { name, version, fips } = build;
  const variant = fips === undefined ? version : `${version}-fips140-${fips}`;
  return { name, version: variant, file: name, platform: platformOf(build) };
}

/** The path of a file below the top of a cache or bundle. The platform of the host that wrote it has no directory. */
export function relativePath(key: FileKey, isWritersPlatform: boolean = isNative(key)): string {
  return join(key.name, key.version, isWritersPlatform ? '' : (key.platform ?? ''), key.file);
}

export function artifactsDir(): string {
  return join(cacheDir(), 'artifacts');
}

export function cachePath(key: FileKey): string {
  return join(artifactsDir(), relativePath(key));
}

/** Unfinished work of the process that holds the lock. Everything in it is stale when the lock is taken. */
export function stagingDir(): string {
  return join(artifactsDir(), '.staging');
}

/** Interrupted downloads, to be resumed. */
export function partialDir(): string {
  return join(artifactsDir(), '.partial');
}

/** Generated Go modules. They are kept: their go.sum pins every dependency of an earlier build. */
export function buildDir(projectId: string): string {
  return join(cacheDir(), 'build', projectId);
}

const recordSchema = z.object({
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
  sizeBytes: z.number().int().nonnegative(),
  /** Changes when the file is written to. */
  mtimeMs: z.number(),
  source: z.enum(['bundle', 'registry', 'download', 'build', 'pack']),
  /** How long it took to get the file. */
  tookMs: z.number().nonnegative(),
  /** What an image was made from. */
  recipe: z.string().optional(),
  /** Whose signature was verified when the file was downloaded. */
  signedBy: z.string().optional(),
  /** Records a failed checksum comparison, because size and mtime alone would not show the corruption. */
  corrupt: z.string().optional(),
});
type FileRecord = z.infer<typeof recordSchema>;

export type Origin = FileRecord['source'];
export type CacheEntry = FileRecord & { readonly path: string };

export type CacheState =
  | { readonly state: 'cached'; readonly entry: CacheEntry }
  | { readonly state: 'missing' }
  | { readonly state: 'corrupt'; readonly path: string; readonly reason: string };

/**
 * Checks size and modification time. If only the time differs, as in a copied cache, the content decides. An image is
 * valid if it was made by one of `recipes`, or came from a bundle: an offline host cannot pack it again.
 */
export async function lookUpCache(key: FileKey, recipes: readonly string[] = []): Promise<CacheState> {
  const path = cachePath(key);
  const [record, info] = await Promise.all([readRecord(path), stat(path).catch(() => undefined)]);
  if (!record || !info?.isFile()) return { state: 'missing' };
  if (record.corrupt !== undefined) return { state: 'corrupt', path, reason: record.corrupt };
  if (info.size !== record.sizeBytes) {
    return { state: 'corrupt', path, reason: `${info.size} bytes, recorded ${record.sizeBytes}` };
  }
  const hasOtherRecipe = recipes.length > 0 && !recipes.includes(record.recipe ?? '');
  if (hasOtherRecipe && record.source !== 'bundle') return { state: 'missing' };
  if (await isForeign(path, info.uid)) return await takeOver(key, record, info.uid);
  if (info.mtimeMs === record.mtimeMs) return { state: 'cached', entry: { path, ...record } };
  return await compareContent(path, record, info.mtimeMs);
}

/** Another user could change a file and keep its size and mtime. The directory's owner is trusted anyway. */
async function isForeign(path: string, uid: number): Promise<boolean> {
  return uid !== 0 && uid !== process.geteuid?.() && uid !== (await stat(dirname(path))).uid;
}

/** Keeps a file whose checksum matches: the host may have no network to download it again. */
async function takeOver(key: FileKey, record: FileRecord, uid: number): Promise<CacheState> {
  const path = cachePath(key);
  const unchecked = { ...record, mtimeMs: 0 };
  try {
    // Done first, so that the content is compared even after a crash.
    await writeRecord(path, unchecked);
    await makeOwn(key, path);
  } catch {
    return { state: 'corrupt', path, reason: `it is owned by user ${uid}` };
  }
  return await compareContent(path, unchecked, (await stat(path)).mtimeMs);
}

async function makeOwn({ file }: FileKey, path: string): Promise<void> {
  if (await isForeign(path, (await stat(path)).uid))
    await chown(path, process.geteuid?.() ?? 0, process.getegid?.() ?? 0);
  await chmod(path, /\.(tar|gz|yaml)$/.test(file) ? 0o644 : 0o755);
}

/** Like lookUpCache, and always reads the content. */
export async function verifyCacheEntry(key: FileKey, recipes?: readonly string[]): Promise<CacheState> {
  const found = await lookUpCache(key, recipes);
  if (found.state !== 'cached') return found;
  const { path, ...record } = found.entry;
  return await compareContent(path, record, record.mtimeMs);
}

async function compareContent(path: string, record: FileRecord, mtimeMs: number): Promise<CacheState> {
  const sha256 = await sha256File(path);
  const isSame = sha256 === record.sha256;
  const reason = `sha256 is ${sha256}, recorded ${record.sha256}`;
  const updated = { ...record, mtimeMs, ...(isSame ? {} : { corrupt: reason }) };
  // Users without write access still get the right answer.
  if (!isSame || mtimeMs !== record.mtimeMs) await writeRecord(path, updated).catch(() => {});
  return isSame ? { state: 'cached', entry: { path, ...updated } } : { state: 'corrupt', path, reason };
}

/** Moves a finished file from the staging directory into the cache. Throws DISK_FULL. */
export async function storeInCache(
  key: FileKey,
  temporary: string,
  { sha256, tookMs, ...origin }: Pick<FileRecord, 'source' | 'tookMs' | 'recipe' | 'signedBy'> & { sha256?: string },
): Promise<CacheEntry> {
  const path = cachePath(key);
  return await mapDiskFullError(path, async () => {
    await makeOwn(key, temporary);
    const digest = sha256 ?? (await sha256File(temporary));
    await mkdir(dirname(path), { recursive: true });
    await moveFile(temporary, path);
    const { size, mtimeMs } = await stat(path);
    const record = { sha256: digest, sizeBytes: size, mtimeMs, tookMs: Math.round(tookMs), ...origin };
    await writeRecord(path, record);
    return { path, ...record };
  });
}

async function readRecord(path: string): Promise<FileRecord | undefined> {
  try {
    return recordSchema.parse(JSON.parse(await readFile(`${path}.json`, 'utf8')));
  } catch {
    return undefined;
  }
}

async function writeRecord(path: string, record: FileRecord): Promise<void> {
  await writeAtomic(`${path}.json`, `${JSON.stringify(record, null, 1)}\n`, 0o644);
}

/**
 * An empty directory for unfinished files, which the caller removes. The process id is part of its name: a compiler
 * that outlived its parent may still write to an earlier one.
 */
export async function makeStagingDir(name: string): Promise<string> {
  const directory = join(stagingDir(), `${name}.${process.pid}`);
  await rm(directory, { recursive: true, force: true });
  await mapDiskFullError(directory, () => mkdir(directory, { recursive: true }));
  return directory;
}

/**
 * Runs `work` as the only process that adds to the cache. Others wait, or throw LOCKED with `busy: 'fail'`. Unfinished
 * files are removed before and after. Throws DISK_FULL and ABORTED too.
 */
export async function withCacheLock<T>(
  ctx: Context,
  work: () => Promise<T>,
  busy: LockBusyPolicy = 'wait',
): Promise<T> {
  const clearStaging = () => rm(stagingDir(), { recursive: true, force: true });
  const locked = async () => {
    await clearStaging();
    return await work().finally(clearStaging);
  };
  const path = join(artifactsDir(), '.lock');
  return await mapDiskFullError(artifactsDir(), () => withLock(ctx, path, 'the artifact cache', locked, busy));
}

/** Turns ENOSPC, EDQUOT and what commands say about a full disk into DISK_FULL. */
export async function mapDiskFullError<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    throw new QuorateError('DISK_FULL', `no space left for ${path}: ${messageOf(error)}`, {
      hint: 'free some space or point QUORATE_CACHE_DIR at another disk, then run again',
      data: { path },
      cause: error,
    });
  }
}

/** Throws DISK_FULL if the disk of a directory lacks space for so many bytes. */
export async function requireSpace(directory: string, needed: number, freeBytes = freeBytesOf): Promise<void> {
  const free = await freeBytes(directory);
  if (needed <= free) return;
  throw new QuorateError('DISK_FULL', `${directory} needs ${bytes(needed)} more space, and has ${bytes(free)}`, {
    hint: 'free some space there or use another disk, then run the same command again',
    data: { path: directory, neededBytes: needed, freeBytes: free },
  });
}

async function freeBytesOf(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
}

function isDiskFull(error: unknown): boolean {
  // The second phrase is apt's.
  if (hasCode(error, 'COMMAND_FAILED')) return /no space left on device|enough free space/i.test(error.message);
  return ['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '');
}
