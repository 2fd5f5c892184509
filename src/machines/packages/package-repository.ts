// The packages of a system as a small repository for bundles: every file that a bare machine may lack, and an index.
import { createHash } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type BundleFile, PACKAGE_INDEX, packageRepositoryPath } from '../../artifacts/bundle/format.ts';
import { purl, type SbomComponent } from '../../artifacts/bundle/sbom.ts';
import { hostFile, textFile } from '../../artifacts/bundle/write.ts';
import { downloadPackages, withAptSources } from '../../artifacts/download/apt.ts';
import { goArch } from '../../artifacts/platform.ts';
import { withProgress } from '../../artifacts/progress.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { withLock } from '../../core/files/lock.ts';
import { cacheDir } from '../../core/files/paths.ts';
import { runCommand } from '../../core/processes/command.ts';
import { writeSystemAptSources } from './debian.ts';
import { allPackages } from './packages.ts';

export interface PackageRepository {
  readonly files: readonly BundleFile[];
  readonly components: readonly SbomComponent[];
}

/**
 * Downloads all packages that machines of a system may need, with dependencies as if nothing was installed. An
 * interrupted download continues. Throws HOST_UNFIT without a package source for the system, COMMAND_FAILED with apt's
 * reason, COMMAND_NOT_FOUND without apt. `listed`: spec.hostPackages.
 */
export async function makeRepository(
  ctx: Context,
  system: string,
  architectures: readonly string[] = [goArch()],
  listed: readonly string[] = [],
): Promise<PackageRepository> {
  const all: Described[] = [];
  for (const arch of architectures) all.push(...(await download(ctx, system, arch, listed)));
  // Some packages serve every architecture.
  const packages = [...new Map(all.map((one) => [one.file.path, one])).values()];
  const index = textFile(
    join(packageRepositoryPath(system), PACKAGE_INDEX),
    packages.map(({ stanza }) => stanza).join('\n'),
  );
  return {
    files: [...packages.map(({ file }) => file), index],
    components: packages.map(({ component }) => component),
  };
}

type Described = Awaited<ReturnType<typeof describe>>;

async function download(
  ctx: Context,
  system: string,
  arch: string,
  listed: readonly string[],
): Promise<readonly Described[]> {
  const root = join(cacheDir(), 'packages', `${system}-${arch}-all`);
  // Every file of the directory goes into the bundle, so each list of packages has its own.
  const digest = createHash('sha256').update(listed.join(' ')).digest('hex').slice(0, 16);
  const archives = join(root, listed.length === 0 ? 'archives' : `archives-${digest}`);
  return await withLock(ctx, join(root, 'lock'), 'the package cache', () =>
    withProgress(ctx, `packages of ${system}`, 'download', {}, async () => {
      const status = join(root, 'status');
      await mkdir(archives, { recursive: true });
      await writeFile(status, '');
      const sources = join(root, 'sources');
      const options = await withAptSources(sources, () => writeSystemAptSources(system, sources));
      const names = await downloadPackages(ctx, { root, archives, status, arch }, allPackages(listed), options);
      return await mapLimit(names, 4, (name) => describe(ctx, system, join(archives, name), name));
    }),
  );
}

async function describe(ctx: Context, system: string, path: string, downloaded: string) {
  // apt adds the epoch, whose colon is %3a: a repository has no epochs in names.
  const name = downloaded.replace(/_\d+%3a/, '_');
  const file = await hostFile(join(packageRepositoryPath(system), name), path);
  const { stdout: control } = await runCommand(ctx, ['dpkg-deb', '--field', path]);
  const fieldOf = (field: string) => new RegExp(`^${field}: (.*)$`, 'm').exec(control)?.[1] ?? '';
  const [distribution = ''] = system.split('-');
  const component: SbomComponent = {
    type: 'library',
    name: fieldOf('Package'),
    version: fieldOf('Version'),
    purl: purl('deb', `${distribution}/${fieldOf('Package')}`, fieldOf('Version'), {
      arch: fieldOf('Architecture'),
      distro: system,
    }),
    sha256: file.sha256,
    path: file.path,
  };
  const stanza = `${control.trimEnd()}\nFilename: ./${name}\nSize: ${file.sizeBytes}\nSHA256: ${file.sha256}\n`;
  return { file, component, stanza };
}
