// quorate as users install it, in an empty directory and without this checkout: a cluster with one control plane.
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { goArch } from '../../src/artifacts/platform.ts';
import { traces } from '../support/checks/host-state.ts';
import { ROOT } from '../support/cli.ts';

const CLUSTER = 'installed';
const INIT = ['init', '--name', CLUSTER, '--control-planes', '1', '--workers', '0'];

const NPM_FILES = [
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'LICENSE',
  'README.md',
  'SECURITY.md',
  'deploy',
  'dist',
  'docs',
  'package.json',
  'quorate',
  'schema',
];

interface Installation {
  /** Where the package is. */
  readonly root: string;
  readonly files: readonly string[];
  readonly path: string;
}

async function withNpm(directory: string, source: string): Promise<Installation> {
  const prefix = join(directory, 'prefix');
  const places = ['--prefix', prefix, '--cache', join(directory, 'cache')];
  await execa('npm', ['install', '--global', ...places, source], { cwd: directory });
  const modules = join(prefix, 'lib', 'node_modules');
  expect(await readdir(modules)).toEqual(['quorate']);
  return { root: join(modules, 'quorate'), files: NPM_FILES, path: `${join(prefix, 'bin')}:${process.env.PATH}` };
}

async function fromPackedFile(directory: string): Promise<Installation> {
  const { stdout } = await execa('npm', ['pack', '--silent', '--pack-destination', directory], { cwd: ROOT });
  return withNpm(directory, join(directory, stdout.trim()));
}

/** Its PATH has every program of this host but Node.js, git and make. */
async function fromArchive(directory: string): Promise<Installation> {
  const settings = [`RELEASE_DIR=${join(directory, 'release')}`, `PLATFORMS=linux-${goArch()}`];
  await execa('make', ['release', ...settings], { cwd: ROOT });
  const script = `mkdir root bin && tar -xzf release/*.tar.gz --strip-components 1 -C root &&
    ln -s /usr/bin/* bin/ && ln -sf /usr/sbin/* "$PWD/root/quorate" bin/ && rm -f bin/node* bin/np[mx] bin/git bin/make`;
  await execa('sh', ['-c', script], { cwd: directory });
  return { root: join(directory, 'root'), files: [...NPM_FILES, 'bin'].sort(), path: join(directory, 'bin') };
}

const SOURCES: readonly [string, (directory: string) => Promise<Installation>][] = [
  ['an archive', fromArchive],
  ['a packed file', fromPackedFile],
  ['a git URL', (directory) => withNpm(directory, `git+file://${ROOT}`)],
];

describe.each(SOURCES)('installed from %s', (_name, install) => {
  let directory = '';
  let work = '';
  let installed: Installation;
  const quorate = (...args: readonly string[]) =>
    execa('quorate', args, {
      cwd: work,
      stdin: 'ignore',
      env: { NO_COLOR: '1', PATH: installed.path },
    });

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-install-'));
    work = join(directory, 'empty');
    await mkdir(work);
    installed = await install(directory);
  });

  afterAll(async () => {
    await quorate('down', '--cluster', CLUSTER, '--yes').catch(() => {});
    await rm(directory, { recursive: true, force: true });
  });

  it('has the program and no sources', async () => {
    expect((await readdir(installed.root)).sort()).toEqual(installed.files);
    expect((await quorate('version')).stdout).toMatch(/^quorate \S+ {2}\(commit [0-9a-f]{12}/);
  });

  it('plans, builds, shows and removes a cluster', async () => {
    await quorate(...INIT);
    expect((await quorate('up', '--dry-run')).stdout).toContain('cp1');
    expect(await traces(CLUSTER)).toEqual([]);
    await quorate('up', '--yes');
    expect((await quorate('status')).stdout).toMatch(/cp1 +leader/);
    await quorate('down', '--yes');
    expect(await traces(CLUSTER)).toEqual([]);
    expect(await readdir(work)).toEqual(['cluster.yaml']);
  });
});
