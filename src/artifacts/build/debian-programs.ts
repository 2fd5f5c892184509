// Programs of Debian packages for images. This host's apt downloads the packages; nothing is installed.
import { open, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { exists } from '../../core/files/file.ts';
import { runCommand } from '../../core/processes/command.ts';
import { shellArgv } from '../../core/processes/script.ts';
import { makeStagingDir, mapDiskFullError } from '../cache.ts';
import { downloadPackages } from '../download/apt.ts';
import { fileEntry, linkEntry, type TarEntry } from '../oci.ts';
import { goArch } from '../platform.ts';
import { type ProgressState, withProgress } from '../progress.ts';
import { listFilesRecursively, treeEntries } from './file-tree.ts';
import listLibraries from './list-libraries.sh';
import unpackPackages from './unpack-packages.sh';

/** By architecture: the path where binaries expect the dynamic loader, and the loader's file among the libraries. */
const LOADERS: Readonly<Record<string, { readonly link: string; readonly file: string }>> = {
  amd64: { link: 'usr/lib64/ld-linux-x86-64.so.2', file: 'usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2' },
  arm64: { link: 'usr/lib/ld-linux-aarch64.so.1', file: 'usr/lib/aarch64-linux-gnu/ld-linux-aarch64.so.1' },
};
/** Top-level directories that are symlinks into /usr on Debian (merged /usr). */
const MERGED = ['bin', 'lib', 'lib64', 'sbin'];
const DEADLINE_MS = 10 * 60_000;

/**
 * The programs and modules of packages, and the libraries that they are linked with. The files stay in the staging
 * directory, which is cleared with the lock of the cache. Throws ARTIFACT_UNAVAILABLE, DISK_FULL, ABORTED.
 */
export async function extractPackagePrograms(
  ctx: Context,
  image: string,
  packages: readonly string[],
  arch: string = goArch(),
): Promise<readonly TarEntry[]> {
  const staging = await makeStagingDir(`packages-${image}-${arch}`);
  const work = async (update: (state: ProgressState) => void) => {
    const archives = join(staging, 'archives');
    const files = await download(ctx, staging, archives, packages, arch);
    update({ detail: 'unpacking Debian packages' });
    const root = join(staging, 'root');
    const unpack = (names: readonly string[]) =>
      bash(ctx, unpackPackages, [root, ...names.map((name) => join(archives, name))]);
    const isWanted = (file: string) => packages.some((name) => file.startsWith(`${name}_`));
    await unpack(files.filter(isWanted));
    const programs = await treeEntries(join(root, 'usr'), await listFilesRecursively(join(root, 'usr')), 'usr');
    await unpack(files.filter((file) => !isWanted(file)));
    await rm(archives, { recursive: true });
    const links = MERGED.map((name) => linkEntry(name, `usr/${name}`));
    return [...links, ...programs, ...(await libraryEntries(ctx, root, programs, arch))];
  };
  return await mapDiskFullError(staging, () =>
    withProgress(ctx, image, 'download', { detail: 'Debian packages' }, work),
  );
}

async function download(
  ctx: Context,
  root: string,
  archives: string,
  packages: readonly string[],
  arch: string,
): Promise<readonly string[]> {
  // Nothing is installed in an image, so apt downloads every dependency.
  const status = join(root, 'status');
  await writeFile(status, '');
  try {
    return await mapDiskFullError(root, () => downloadPackages(ctx, { root, archives, status, arch }, packages));
  } catch (error) {
    if (!hasCode(error, 'COMMAND_FAILED', 'COMMAND_TIMED_OUT', 'COMMAND_NOT_FOUND')) throw error;
    throw new QuorateError('ARTIFACT_UNAVAILABLE', `cannot get Debian packages for an image: ${error.message}`, {
      hint: hasCode(error, 'COMMAND_NOT_FOUND')
        ? 'pass --bundle DIR made on a Debian host, or name a registry in cluster.yaml'
        : "check this host's package sources with apt-get update, or pass --bundle DIR made on another host",
      cause: error,
    });
  }
}

/** Each library under the name that programs load, and the dynamic loader. */
async function libraryEntries(
  ctx: Context,
  root: string,
  programs: readonly TarEntry[],
  arch: string,
): Promise<readonly TarEntry[]> {
  const loader = LOADERS[arch];
  if (loader === undefined) throw new RangeError(`images have no Debian programs for ${arch}`);
  // Packages of static programs do not depend on the C library.
  if (!(await exists(join(root, loader.file)))) return [];
  const files = programs.filter(({ type }) => type === 'file').map(({ path }) => join(root, path));
  const isLinked = await mapLimit(files, 16, isElf);
  const { stdout } = await bash(ctx, listLibraries, [
    join(root, dirname(loader.file)),
    ...files.filter((_path, index) => isLinked[index]),
  ]);
  const libraries = [...new Set([join(root, loader.file), ...stdout.split('\n').filter(Boolean)])];
  return [
    linkEntry(loader.link, relative(dirname(loader.link), loader.file)),
    ...(await mapLimit(libraries, 16, async (path) =>
      fileEntry(relative(root, path), await realpath(path), (await stat(path)).size, 0o755),
    )),
  ];
}

function bash(ctx: Context, script: string, args: readonly string[]) {
  return runCommand(ctx, shellArgv(script, args), { timeoutMs: DEADLINE_MS });
}

async function isElf(path: string): Promise<boolean> {
  await using file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(4), 0, 4, 0);
  return buffer.toString('latin1') === '\x7fELF';
}
