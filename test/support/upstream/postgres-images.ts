// Images of CloudNativePG and of Debian's PostgreSQL, for hosts without a registry.
import { copyFile, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { listFilesRecursively, treeEntries } from '../../../src/artifacts/build/file-tree.ts';
import { buildDir } from '../../../src/artifacts/cache.ts';
import { linkEntry, textEntry } from '../../../src/artifacts/oci.ts';
import { goArch } from '../../../src/artifacts/platform.ts';
import { exists } from '../../../src/core/files/file.ts';
import { openWorkspace } from './build.ts';
import { copyOf, packImage } from './image.ts';

const VERSION = '1.30.2';
const MODULE = {
  path: 'github.com/cloudnative-pg/cloudnative-pg',
  version: `v${VERSION}`,
  sum: 'h1:l/7my8Oz98KxP/lXd0RHSfXLhaQH0avJeKiMIK151iM=',
};

export interface Image {
  readonly reference: string;
  readonly archive: string;
}

export interface PostgresImages {
  readonly operator: Image;
  /** It also has psql, curl, getent and BusyBox, for clients. */
  readonly postgres: Image;
  /** Path of the operator's release manifest. */
  readonly manifest: string;
}

/** Debian's PostgreSQL. Seconds the first time, then from the cache. */
export async function postgresImage(): Promise<Image> {
  const major = /postgresql-(\d+)/.exec((await execa('apt-cache', ['depends', 'postgresql'])).stdout)?.[1];
  if (major === undefined) throw new Error('apt knows no package postgresql; run: apt-get update');
  const directory = buildDir(`postgresql-${major}`);
  // The operator reads the major version from the tag.
  const image = { reference: `localhost/postgresql:${major}`, archive: join(directory, 'postgresql.tar') };
  if (await exists(image.archive)) return image;
  const unfinished = `${image.archive}.${process.pid}`;
  await packPostgres({ ...image, archive: unfinished }, major, join(directory, `packages.${process.pid}`));
  await rename(unfinished, image.archive);
  return image;
}

/** Minutes the first time, then from the cache. */
export async function postgresImages(): Promise<PostgresImages> {
  const directory = buildDir(`cloudnative-pg-${VERSION}`);
  const images = {
    operator: { reference: `localhost/cloudnative-pg:${VERSION}`, archive: join(directory, 'operator.tar') },
    postgres: await postgresImage(),
    manifest: join(directory, 'operator.yaml'),
  };
  if (await exists(images.manifest)) return images;
  await mkdir(directory, { recursive: true });
  const { compile, moduleSources } = await openWorkspace('cloudnative-pg', MODULE);
  const manager = await copyOf(await compile('program', `${MODULE.path}/cmd/manager`), `operator/manager_${goArch()}`);
  const files = [manager, linkEntry('manager', manager.path)];
  await packImage({ reference: images.operator.reference, entrypoint: ['/manager'], files }, images.operator.archive);
  await copyFile(join(moduleSources, `releases/cnpg-${VERSION}.yaml`), images.manifest);
  return images;
}

async function packPostgres({ reference, archive }: Image, major: string, cwd: string): Promise<void> {
  // packImage leaves out /usr/share, where initdb has its templates and time zones.
  await mkdir(cwd, { recursive: true });
  await execa('apt-get', ['download', `postgresql-${major}`, 'tzdata'], { cwd });
  for (const file of await readdir(cwd)) if (file.endsWith('.deb')) await execa('dpkg-deb', ['-x', file, '.'], { cwd });
  const shared = (await listFilesRecursively(cwd)).filter((path) => /^usr\/share\/(postgresql|zoneinfo)\//.test(path));
  const files = [
    ...(await treeEntries(cwd, shared)),
    textEntry('etc/passwd', 'root:x:0:0::/root:/bin/sh\npostgres:x:26:26::/var/lib/postgresql:/bin/sh\n'),
    textEntry('etc/group', 'root:x:0:\npostgres:x:26:\n'),
  ];
  const packages = [`postgresql-${major}`, `postgresql-client-${major}`, 'curl', 'libc-bin'];
  const env = [`PATH=/usr/lib/postgresql/${major}/bin:/usr/bin`];
  const without = /llvm|libz3|\/bitcode\//i;
  await packImage({ reference, entrypoint: ['bash'], user: '26', env, packages, files, without }, archive);
  await rm(cwd, { recursive: true });
}
