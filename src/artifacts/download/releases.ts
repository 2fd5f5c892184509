// Binaries from official release files: downloads, verifies and unpacks them.
import { createHash } from 'node:crypto';
import { rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { binaryKey, makeStagingDir, partialDir, storeInCache } from '../cache.ts';
import { currentLock, type Lock, lockMismatchError } from '../lock.ts';
import { withProgress } from '../progress.ts';
import type { BinaryRecipe, ReleaseFile } from '../recipes/recipe-types.ts';
import { type BinarySource, failAll } from '../source.ts';
import { verifyFileSignature } from './file-signature.ts';
import { type ReleaseNetwork, readText, releaseNetwork } from './http.ts';
import { CONCURRENCY, downloadEach } from './interrupted.ts';
import { ChecksumError, type DownloadOptions, downloadVerified } from './resume.ts';
import { unpack } from './unpack.ts';

export function downloadSource(network = releaseNetwork(), concurrency = CONCURRENCY): BinarySource {
  return {
    name: 'download',
    async obtain(ctx, wanted) {
      const { files } = currentLock();
      const unpublished = wanted.filter(({ release }) => release === undefined);
      const published = wanted.filter(({ release }) => release !== undefined);
      const groups = [...Map.groupBy(published, ({ release }) => release?.url ?? '').values()];
      const errors = await downloadEach(ctx, groups, (group) => downloadGroup(ctx, network, group, files), concurrency);
      const failed = [...errors].flatMap(([group, error]) => group.map((recipe) => [recipe, error] as const));
      const failures = new Map(failAll(unpublished, 'upstream publishes no binary with a checksum'));
      for (const [recipe, error] of failed) {
        const hasResponded = recipe.release !== undefined && network.hasResponded(recipe.release.url);
        failures.set(recipe, { reason: messageOf(error), ...(hasResponded && { afterResponse: error }) });
      }
      return failures;
    },
  };
}

/** All binaries of one release file. */
async function downloadGroup(
  ctx: Context,
  network: ReleaseNetwork,
  group: readonly BinaryRecipe[],
  files: Lock['files'],
): Promise<void> {
  const release = group[0]?.release;
  if (!release) return;
  const file = basename(new URL(release.url).pathname);
  const label = group.map((recipe) => recipe.name).join(', ');
  const start = Date.now();
  await withProgress(ctx, label, 'download', { detail: file }, async (update) => {
    const options: DownloadOptions = {
      onWait: (detail) => update({ detail }),
      onProgress: (fraction) => update({ detail: file, ...(fraction === undefined ? {} : { fraction }) }),
    };
    const locked = files[release.url];
    const verified = await (locked === undefined
      ? downloadPublished(ctx, network, release, options)
      : downloadLocked(ctx, network, release.url, locked, options));
    await storeBinaries(ctx, verified, group, start);
  });
}

interface VerifiedFile {
  readonly path: string;
  readonly sum: string;
  readonly signedBy?: string;
}

/**
 * Downloads a file and verifies its published sha256 and signature. Throws an Error with a short reason,
 * SIGNATURE_INVALID, SIGNATURE_MISSING, ABORTED, DISK_FULL.
 */
export async function downloadPublished(
  ctx: Context,
  network: ReleaseNetwork,
  release: ReleaseFile,
  options: DownloadOptions,
): Promise<VerifiedFile> {
  const { url, checksumUrl } = release;
  const file = basename(new URL(url).pathname);
  const sum = findChecksum(await readText(ctx, network, checksumUrl, options), file);
  if (sum === undefined) throw new Error(`${checksumUrl} has no sha256 for ${file}`);
  const path = partialPath(url);
  await downloadVerified(ctx, network, url, sum, path, options);
  return { path, sum, signedBy: await verifyFileSignature(ctx, network, release, { path, sum }, options) };
}

/** Needs neither checksum nor signature from the server: `make lock` has verified both. */
async function downloadLocked(
  ctx: Context,
  network: ReleaseNetwork,
  url: string,
  { sha256, signedBy }: Lock['files'][string],
  options: DownloadOptions,
): Promise<VerifiedFile> {
  const path = partialPath(url);
  await downloadVerified(ctx, network, url, sha256, path, options).catch((error: unknown) => {
    throw error instanceof ChecksumError ? lockMismatchError(url, error.actual, sha256) : error;
  });
  return { path, sum: sha256, signedBy };
}

function partialPath(url: string): string {
  const id = createHash('sha256').update(url).digest('hex').slice(0, 12);
  return join(partialDir(), `${id}-${basename(new URL(url).pathname)}`);
}

async function storeBinaries(
  ctx: Context,
  { path: downloaded, sum, signedBy }: VerifiedFile,
  group: readonly BinaryRecipe[],
  start: number,
): Promise<void> {
  const staging = await makeStagingDir(`download-${basename(downloaded)}`);
  try {
    const entries = group.flatMap((recipe) => recipe.release?.entry ?? []);
    if (entries.length > 0) await unpack(ctx, downloaded, staging, entries);
    for (const recipe of group) {
      const entry = recipe.release?.entry;
      const path = join(staging, entry ?? recipe.name);
      if (entry === undefined) await rename(downloaded, path);
      const sha256 = entry === undefined ? sum : undefined;
      await storeInCache(binaryKey(recipe), path, { source: 'download', tookMs: Date.now() - start, sha256, signedBy });
    }
    await rm(downloaded, { force: true });
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** The sums in output of sha256sum (`hash file` or `hash *file`), by file name. */
export function parseSums(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\n').map((line) => /^([0-9a-f]{64})[ \t]+\*?(\S+)$/i.exec(line.trim()));
  return new Map(lines.flatMap((match) => (match ? [[match[2] ?? '', (match[1] ?? '').toLowerCase()]] : [])));
}

/** The sum of one file. Some projects publish a bare hash. */
export function findChecksum(text: string, file: string): string | undefined {
  const trimmed = text.trim();
  if (/^[0-9a-f]{64}$/i.test(trimmed)) return trimmed.toLowerCase();
  return [...parseSums(text)].find(([name]) => basename(name) === file)?.[1];
}
