// Reads bundles. Nothing of a bundle is used before its signature and its own checksum are verified.

import { constants } from 'node:fs';
import { copyFile, open, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { mapLimit, once } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { exists, sha256File } from '../../core/files/file.ts';
import { readUserFile } from '../../core/files/user-file.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import {
  binaryKey,
  type FileKey,
  fileKey,
  makeStagingDir,
  mapDiskFullError,
  relativePath,
  storeInCache,
} from '../cache.ts';
import { parseSums } from '../download/releases.ts';
import { goArch } from '../platform.ts';
import { withProgress } from '../progress.ts';
import type { BinaryRecipe } from '../recipes/recipe-types.ts';
import { type BinarySource, isFatal, type SourceFailure } from '../source.ts';
import type { Artifact } from '../types.ts';
import { CHECKSUMS_FILE, SBOM, SIGNATURE } from './format.ts';
import { fingerprintOf, isSignedBy, readVerificationKey } from './signature.ts';

export interface Bundle {
  readonly dir: string;
  /** sha256 by path in the bundle. */
  readonly sums: ReadonlyMap<string, string>;
  /** Of the Linux binaries outside the directories of platforms. Default: this host's. */
  readonly architecture?: string;
  /** The fingerprint of the key that signed it; absent if it is not signed. */
  readonly signedBy?: string;
}

const PLATFORM_DIRECTORY = /\/linux-(\w+)\/[^/]+$/;

/** Opens a bundle on first use. Throws the same errors as openBundle. */
export type BundleOpener = (ctx: Context) => Promise<Bundle>;

/** `keyFile`: the public key that must have signed the bundle. */
export function lazyBundle(dir: string, keyFile?: string): BundleOpener {
  return once((ctx: Context) => openBundle(ctx, dir, keyFile));
}

/**
 * Verifies the signature, and that every file is there. Throws ARTIFACT_UNAVAILABLE if the directory is not a bundle,
 * ARTIFACT_CORRUPT if a file is missing, BUNDLE_UNFIT, BUNDLE_UNTRUSTED, USAGE for a bad key file.
 */
export async function openBundle(ctx: Context, dir: string, keyFile?: string): Promise<Bundle> {
  const list = await readUserFile(join(dir, CHECKSUMS_FILE)).catch(async (error: unknown) => {
    throw await noBundle(dir, error);
  });
  const signedBy = await verifySignature(ctx, dir, list, keyFile);
  const sums = parseSums(list.toString());
  let architecture: string | undefined;
  for (const path of sums.keys()) {
    const file = join(dir, path);
    if (!(await exists(file))) throw corruptBundleError(`${file} is missing, and ${CHECKSUMS_FILE} lists it`, file);
    if (!PLATFORM_DIRECTORY.test(path)) architecture ??= await architectureOf(file);
  }
  return { dir, sums, architecture, signedBy };
}

/**
 * Rejects a bad bundle before anything is changed. A missing bundle is an error only when a file from it is needed.
 * Throws the same errors as openBundle.
 */
export async function refuseBadBundle(
  ctx: Context,
  bundle: BundleOpener | undefined,
  architectures: readonly string[] = [],
): Promise<void> {
  const opened = await bundle?.(ctx).catch((error: unknown) => {
    if (!hasCode(error, 'ARTIFACT_UNAVAILABLE')) throw error;
  });
  if (opened) requireArchitectures(opened, architectures);
}

async function noBundle(dir: string, cause: unknown): Promise<QuorateError> {
  const isUnfinished = await exists(join(dir, SBOM));
  return isUnfinished
    ? new QuorateError('BUNDLE_UNFIT', `${dir} is an unfinished bundle: it has no ${CHECKSUMS_FILE}`, {
        hint: `resume writing the bundle: quorate artifacts bundle ${dir}`,
        cause,
      })
    : new QuorateError('ARTIFACT_UNAVAILABLE', `${dir} is not a bundle: ${messageOf(cause)}`, {
        hint: `pass the directory that contains ${CHECKSUMS_FILE}`,
        cause,
      });
}

/** Returns the fingerprint of the key. Bundles without a signature are used with a note, unless a key is given. */
async function verifySignature(
  ctx: Context,
  dir: string,
  list: Uint8Array,
  keyFile: string | undefined,
): Promise<string | undefined> {
  const key = keyFile === undefined ? undefined : await readVerificationKey(keyFile);
  const signature = await readUserFile(join(dir, SIGNATURE)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw untrusted(`${join(dir, SIGNATURE)} cannot be read: ${error.message}`, 'copy the bundle again');
  });
  if (signature === undefined && key === undefined) {
    const text = `the bundle ${dir} is not signed: its checksums detect corruption, but do not prove who created it`;
    ctx.emit('note', { text });
    return undefined;
  }
  if (signature === undefined) {
    const hint = 'sign the bundle when you create it: quorate artifacts bundle DIR --sign-key FILE';
    throw untrusted(`${dir} is not signed, and --bundle-key requires a signature`, hint);
  }
  if (key === undefined) {
    const hint = 'add --bundle-key FILE with the public key of the signer';
    throw untrusted(`${dir} is signed, and there is no key to verify it with`, hint);
  }
  if (isSignedBy(list, signature, key)) return fingerprintOf(key);
  const text = `${join(dir, CHECKSUMS_FILE)} was changed after it was signed, or signed with a key other than ${keyFile}`;
  throw untrusted(text, `confirm the fingerprint with the signer, and copy the bundle again: ${fingerprintOf(key)}`);
}

function untrusted(message: string, hint: string): QuorateError {
  return new QuorateError('BUNDLE_UNTRUSTED', message, { hint });
}

/** `file`: the path in the bundle. */
export function corruptBundleError(message: string, file: string): QuorateError {
  return new QuorateError('ARTIFACT_CORRUPT', message, {
    hint: 'repair the bundle where it was made, with the same command: quorate artifacts bundle DIR',
    data: { corrupt: [file] },
  });
}

/** e_machine in the header of an ELF file (elf(5)). */
const ELF_MACHINES: Readonly<Record<number, string>> = { 62: 'amd64', 183: 'arm64', 243: 'riscv64', 22: 's390x' };

/** The architecture of a binary. Undefined if the file is not an ELF binary. */
async function architectureOf(path: string): Promise<string | undefined> {
  await using file = await open(path, 'r');
  const { buffer, bytesRead } = await file.read(Buffer.alloc(20), 0, 20, 0);
  if (bytesRead < 20 || buffer.toString('latin1', 0, 4) !== '\x7fELF') return undefined;
  const machine = buffer[5] === 2 ? buffer.readUInt16BE(18) : buffer.readUInt16LE(18);
  return ELF_MACHINES[machine] ?? `another architecture (ELF machine ${machine})`;
}

/** Reads every file. Throws ARTIFACT_CORRUPT with all changed files. */
export async function checkBundle(ctx: Context, { dir, sums }: Bundle): Promise<void> {
  const corrupt: string[] = [];
  await withProgress(ctx, 'bundle', 'cache', { fraction: 0 }, async (update) => {
    let done = 0;
    await mapLimit([...sums], 2, async ([path, sum]) => {
      throwIfAborted(ctx);
      if ((await sha256File(join(dir, path), ctx.signal)) !== sum) corrupt.push(join(dir, path));
      done += 1;
      update({ fraction: done / sums.size, detail: path });
    });
  });
  const [first] = corrupt;
  if (first === undefined) return;
  const { hint } = corruptBundleError('', first);
  throw new QuorateError(
    'ARTIFACT_CORRUPT',
    `these files changed after the bundle was created:\n  ${corrupt.sort().join('\n  ')}`,
    {
      hint,
      data: { corrupt },
    },
  );
}

/** The host that wrote the bundle may have had another platform than this one. */
function pathIn({ sums, architecture = goArch() }: Bundle, key: FileKey): string {
  const named = relativePath(key, false);
  return sums.has(named) ? named : relativePath(key, key.platform === `linux-${architecture}`);
}

/** The architectures of the machines that a bundle has images or kubelets for. */
export function bundledArchitectures({ sums, architecture = goArch() }: Omit<Bundle, 'dir'>): readonly string[] {
  const paths = [...sums.keys()].filter((path) => /\/kubelet$|\.oci\.tar$/.test(path));
  const found = new Set(paths.map((path) => PLATFORM_DIRECTORY.exec(path)?.[1] ?? architecture));
  return found.size === 0 ? [architecture] : [...found].sort();
}

/** Throws BUNDLE_UNFIT unless the bundle serves machines of all these architectures. */
function requireArchitectures(bundle: Bundle, wanted: readonly string[]): void {
  const bundled = bundledArchitectures(bundle);
  const lacking = wanted.filter((arch) => !bundled.includes(arch));
  if (lacking.length === 0) return;
  const text = `the bundle ${bundle.dir} is for ${bundled.join(' and ')}, and the cluster has ${lacking.join(' and ')} machines`;
  throw new QuorateError('BUNDLE_UNFIT', text, {
    hint: `make the bundle again: quorate artifacts bundle DIR --arch ${wanted.join(',')}`,
    data: { file: bundle.dir, architecture: bundled[0] },
  });
}

/** Whether a bundle has an artifact. */
export function bundleContains(bundle: Bundle, artifact: Artifact): boolean {
  return bundle.sums.has(pathIn(bundle, fileKey(artifact)));
}

/** The size of some artifacts in a bundle. */
export async function bundledSize(bundle: Bundle, artifacts: readonly Artifact[]): Promise<number> {
  const files = await Promise.all(
    artifacts.map((artifact) => stat(join(bundle.dir, pathIn(bundle, fileKey(artifact))))),
  );
  return files.reduce((sum, { size }) => sum + size, 0);
}

class UnlistedError extends Error {}

/** Copies a file from a bundle to this host. Throws ARTIFACT_CORRUPT if it is damaged, DISK_FULL. */
export async function copyFromBundle({ dir, sums }: Bundle, path: string, target: string): Promise<string> {
  const sum = sums.get(path);
  if (sum === undefined) throw new UnlistedError(`${join(dir, CHECKSUMS_FILE)} does not list ${path}`);
  const source = join(dir, path);
  await mapDiskFullError(target, () => copyFile(source, target, constants.COPYFILE_FICLONE));
  const sha256 = await sha256File(target);
  if (sha256 !== sum)
    throw corruptBundleError(`${source} is damaged: its sha256 is ${sha256}, ${CHECKSUMS_FILE} says ${sum}`, source);
  return sha256;
}

/** Copies one artifact to the cache. Throws an Error if the bundle lacks it, and the errors of copyFromBundle. */
export async function cacheFromBundle(bundle: Bundle, key: FileKey, recipe?: string): Promise<void> {
  const start = Date.now();
  const staging = await makeStagingDir(`bundle-${key.name}-${key.file}`);
  try {
    const copy = join(staging, key.file);
    const sha256 = await copyFromBundle(bundle, pathIn(bundle, key), copy);
    await storeInCache(key, copy, { source: 'bundle', tookMs: Date.now() - start, sha256, recipe });
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** Binaries from a bundle. */
export function bundleSource(bundle: Bundle): BinarySource {
  return {
    name: 'bundle',
    async obtain(_ctx, wanted) {
      const failures = new Map<BinaryRecipe, SourceFailure>();
      for (const recipe of wanted) {
        try {
          await cacheFromBundle(bundle, binaryKey(recipe));
        } catch (error) {
          if (isFatal(error)) throw error;
          failures.set(recipe, { reason: messageOf(error), isUnlisted: error instanceof UnlistedError });
        }
      }
      return failures;
    },
  };
}
