// Packages for machines without network access: this host's apt gets them, with the machine's package state, from a
// bundle or from its own package sources.
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { bundledSystems, PACKAGE_INDEX, packageRepositoryPath } from '../../artifacts/bundle/format.ts';
import { type Bundle, bundledArchitectures, copyFromBundle, corruptBundleError } from '../../artifacts/bundle/open.ts';
import { type AptPaths, downloadPackages, withAptSources } from '../../artifacts/download/apt.ts';
import { goArch } from '../../artifacts/platform.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { withLock } from '../../core/files/lock.ts';
import { cacheDir } from '../../core/files/paths.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { LOCAL_SYSTEMS, type LocalSystem } from '../../spec/types.ts';
import type { Machine } from '../machine.ts';
import { debianCodename, parseOsRelease, writeAptSources } from '../packages/debian.ts';

/** Installed packages; apt resolves dependencies against it. */
const DPKG_STATUS = '/var/lib/dpkg/status';

/**
 * Downloads packages that `machine` lacks, with dependencies, and returns the files. A Debian host can do so for
 * other releases of Debian. Throws HOST_PACKAGES_MISSING if this host cannot.
 */
export async function fetchPackages(
  ctx: Context,
  machine: Machine,
  { os, arch }: Pick<MachineFacts, 'os' | 'arch'>,
  packages: readonly string[],
): Promise<PackageFiles> {
  const release = await otherRelease(os, arch);
  return await resolvePackages(ctx, machine, packages, arch, `${os.id}-${os.versionId}-${arch}`, async (directory) =>
    release === undefined
      ? []
      : await withAptSources(directory, async () => writeAptSources(await debianCodename(release), directory)),
  );
}

/**
 * Like fetchPackages, from the packages of a bundle. Undefined if it has none for the machine's system. Throws
 * HOST_PACKAGES_MISSING if packages are missing, ARTIFACT_CORRUPT if a package is corrupt.
 */
export async function packagesFromBundle(
  ctx: Context,
  machine: Machine,
  { os, arch }: Pick<MachineFacts, 'os' | 'arch'>,
  packages: readonly string[],
  bundle: Bundle,
): Promise<PackageFiles | undefined> {
  const system = `${os.id}-${os.versionId}`;
  if (!bundledArchitectures(bundle).includes(arch) || !bundledSystems(bundle.sums).includes(system)) return undefined;
  const sources = (directory: string) =>
    withAptSources(directory, async () => {
      const repository = join(directory, 'repository');
      await mkdir(repository);
      // apt compares each package with this index, which the bundle's checksums cover.
      await copyFromBundle(bundle, join(packageRepositoryPath(system), PACKAGE_INDEX), join(repository, PACKAGE_INDEX));
      for (const path of bundle.sums.keys()) {
        if (dirname(path) === packageRepositoryPath(system) && path.endsWith('.deb'))
          await symlink(resolve(bundle.dir, path), join(repository, basename(path)));
      }
      await writeFile(join(directory, 'bundle.list'), `deb [trusted=yes] copy:${encodeURI(repository)} ./\n`);
    });
  try {
    return await resolvePackages(ctx, machine, packages, arch, `${system}-${arch}-bundle`, sources);
  } catch (error) {
    const name = /([^/\s]+\.deb)\s+Hash Sum mismatch/.exec(messageOf(error))?.[1];
    if (name === undefined) throw error;
    const file = join(bundle.dir, packageRepositoryPath(system), name);
    throw corruptBundleError(`${file} is damaged: its sha256 is not the one in ${PACKAGE_INDEX}`, file);
  }
}

type PackageFiles = readonly { readonly name: string; readonly path: string }[];

/** `sources`: gets an empty directory for package sources, and returns apt's options for them. */
async function resolvePackages(
  ctx: Context,
  machine: Machine,
  packages: readonly string[],
  arch: string,
  cache: string,
  sources: (directory: string) => Promise<readonly string[]>,
): Promise<PackageFiles> {
  const root = join(cacheDir(), 'packages', cache);
  return withLock(ctx, join(root, 'lock'), 'the package cache', async () => {
    const status = join(root, 'status');
    const archives = join(root, machine.name);
    // Only packages for this machine may remain there.
    await rm(archives, { recursive: true, force: true });
    await writeFile(status, (await machine.readFile(ctx, DPKG_STATUS)) ?? '');
    const names = await download(ctx, { root, status, archives, arch }, packages, await sources(join(root, 'sources')));
    return names.map((name) => ({ name, path: join(archives, name) }));
  });
}

async function download(
  ctx: Context,
  paths: AptPaths,
  packages: readonly string[],
  sources: readonly string[],
): Promise<readonly string[]> {
  try {
    return await downloadPackages(ctx, paths, packages, sources);
  } catch (error) {
    if (!hasCode(error, 'COMMAND_FAILED', 'COMMAND_TIMED_OUT', 'COMMAND_NOT_FOUND')) throw error;
    throw refusal(`neither can this host: ${error.message}`, error);
  }
}

/** Undefined if this host has the same release, else another release of Debian. Throws HOST_PACKAGES_MISSING. */
async function otherRelease(os: MachineFacts['os'], arch: string): Promise<LocalSystem | undefined> {
  const here = parseOsRelease(await readFile('/etc/os-release', 'utf8').catch(() => ''));
  const hereArch = goArch();
  // Ubuntu has other mirrors for arm64.
  if (here.id === os.id && (hereArch === arch || os.id === 'debian')) {
    if (here.versionId === os.versionId) return undefined;
    const release = LOCAL_SYSTEMS.find((name) => name === `${os.id}-${os.versionId}`);
    if (release !== undefined) return release;
  }
  throw refusal(
    `this host cannot: it is ${here.id} ${here.versionId} ${hereArch}, not ${os.id} ${os.versionId} ${arch}`,
  );
}

function refusal(message: string, cause?: unknown): QuorateError {
  return new QuorateError('HOST_PACKAGES_MISSING', message, { cause });
}
