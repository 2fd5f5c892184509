import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execaSync } from 'execa';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { lazyBundle } from '../../../../src/artifacts/bundle/open.ts';
import { writeBundle } from '../../../../src/artifacts/bundle/write.ts';
import { goArch } from '../../../../src/artifacts/platform.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { writeSystemAptSources } from '../../../../src/machines/packages/debian.ts';
import { makeRepository } from '../../../../src/machines/packages/package-repository.ts';
import { installPackages } from '../../../../src/machines/packages/packages.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { useFileDirectory } from '../../../helpers/system/directory.ts';

const ctx = silentContext();
const dir = useFileDirectory();
const FACTS = { os: { id: 'debian', versionId: '12', name: 'Debian' }, arch: goArch() };
const hasDpkg = hasProgram('dpkg-deb');

/** A real package without files. */
function makePackage(name: string, version: string, depends = ''): string {
  const root = join(dir, 'build', name);
  mkdirSync(join(root, 'DEBIAN'), { recursive: true });
  const control = {
    Package: name,
    Version: version,
    Architecture: 'all',
    Maintainer: 'a <a@example.com>',
    Description: 'x',
  };
  const fields = { ...control, ...(depends === '' ? {} : { Depends: depends }) };
  const text = Object.entries(fields).map(([field, value]) => `${field}: ${value}\n`);
  writeFileSync(join(root, 'DEBIAN', 'control'), text.join(''));
  const file = join(dir, 'build', `${name}_${version.replace(':', '%3a')}_all.deb`);
  execaSync('dpkg-deb', ['--build', '--root-owner-group', root, file]);
  return file;
}

describe.skipIf(!hasDpkg)('packages in a bundle', () => {
  beforeEach(() => {
    vi.stubEnv('QUORATE_CACHE_DIR', join(dir, 'cache'));
  });
  afterEach(() => vi.unstubAllEnvs());

  /** An apt-get in PATH that downloads these files. */
  function stubDownload(files: readonly string[]): void {
    const programs = join(dir, 'bin');
    mkdirSync(programs, { recursive: true });
    const script = `for a in "$@"; do case $a in Dir::Cache::archives=*) to=\${a#*=} ;; esac; done
case "$*" in *--download-only*) cp ${files.join(' ')} "$to" ;; esac`;
    writeFileSync(join(programs, 'apt-get'), `#!/bin/sh\n${script}\n`);
    chmodSync(join(programs, 'apt-get'), 0o755);
    vi.stubEnv('PATH', `${programs}:${process.env.PATH}`);
  }

  it('are those that a host lacks, with what they depend on, taken by the real apt', async () => {
    const path = process.env.PATH;
    stubDownload([makePackage('jq', '1:2-3', 'libq'), makePackage('libq', '2'), makePackage('socat', '1')]);
    const { files, components } = await makeRepository(ctx, 'debian-12');
    expect(files.map((file) => file.path)).toEqual([
      'packages/debian-12/jq_2-3_all.deb',
      'packages/debian-12/libq_2_all.deb',
      'packages/debian-12/socat_1_all.deb',
      'packages/debian-12/Packages',
    ]);
    expect(components[0]?.purl).toBe('pkg:deb/debian/jq@1%3A2-3?arch=all&distro=debian-12');
    vi.stubEnv('PATH', path);
    const bundle = join(dir, 'bundle');
    await writeBundle(ctx, bundle, files);
    const calls: string[] = [];
    const machine = {
      name: 'cp1',
      readFile: async () => Buffer.from(''),
      upload: async (_: unknown, from: string, to: string) => {
        calls.push(`${to.split('/').pop()} ${readFileSync(from).length > 0}`);
      },
      exec: async (_: unknown, argv: readonly string[]) => {
        calls.push(argv.slice(4, 6).join(': '));
        return { exitCode: 0 };
      },
    } as unknown as Machine;
    await installPackages(ctx, machine, FACTS, ['jq'], {}, lazyBundle(bundle));
    expect(calls).toEqual(['jq_1%3a2-3_all.deb true', 'libq_2_all.deb true', 'files: jq']);
    const file = join(bundle, 'packages/debian-12/libq_2_all.deb');
    writeFileSync(file, 'damaged');
    await expect(installPackages(ctx, machine, FACTS, ['jq'], {}, lazyBundle(bundle))).rejects.toMatchObject({
      code: 'ARTIFACT_CORRUPT',
      message: expect.stringContaining(`${file} is damaged`),
    });
  });

  it("include those of spec.hostPackages, but not another cluster's", async () => {
    for (const name of ['nfs-common', 'open-iscsi']) {
      stubDownload([makePackage(name, '1')]);
      const recording = recordingContext();
      const { components } = await makeRepository(recording, 'debian-12', [goArch()], [name]);
      expect(JSON.stringify(recording.events)).toMatch(new RegExp(`rsync\\W+${name}`));
      expect(components.map((component) => component.name)).toEqual([name]);
    }
  });

  it('are asked of the host itself when the bundle has none for its system', async () => {
    const bundle = join(dir, 'other');
    await writeBundle(ctx, bundle, []);
    const modes: unknown[] = [];
    const exec = async (_: unknown, argv: readonly string[]) => {
      modes.push(argv[4]);
      return { exitCode: 0 };
    };
    await installPackages(ctx, { name: 'cp1', exec } as unknown as Machine, FACTS, ['jq'], {}, lazyBundle(bundle));
    expect(modes).toEqual(['fetch']);
  });
});

describe('package sources for other systems', () => {
  const sources = (suite: string, more = '') =>
    `Types: deb\nURIs: https://mirror.example/ubuntu\nSuites: ${suite}\nComponents: main universe\n${more}`;

  it('can be disabled for this host', async () => {
    const file = {
      path: '/etc/apt/sources.list.d/ubuntu.sources',
      text: sources('noble noble-updates', 'Enabled: no\n'),
    };
    const [copy = ''] = await writeSystemAptSources('ubuntu-24.04', dir, [file]);
    expect(readFileSync(copy, 'utf8')).toBe(sources('noble noble-updates'));
  });

  it('are named if they are missing, with a hint on how to add them', async () => {
    const file = { path: '/etc/apt/sources.list.d/ubuntu.sources', text: sources('xenial') };
    await expect(writeSystemAptSources('ubuntu-26.04', dir, [file])).rejects.toMatchObject({
      code: 'HOST_UNFIT',
      message: '/etc/apt has no package source for ubuntu-26.04 (resolute)',
      hint: expect.stringContaining('Enabled: no'),
    });
  });
});
