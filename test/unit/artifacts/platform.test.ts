import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { bundleContains } from '../../../src/artifacts/bundle/open.ts';
import { fileKey, relativePath } from '../../../src/artifacts/cache.ts';
import { helmArtifact, requiredArtifacts, withRehearsalPrograms } from '../../../src/artifacts/catalog.ts';
import { forArch, osOf } from '../../../src/artifacts/platform.ts';
import { binariesFor } from '../../../src/artifacts/recipes/recipes.ts';
import { aptInstall, hostInstall } from '../../../src/core/package-hints.ts';
import { createDrivers } from '../../../src/machines/drivers.ts';
import { VERSION } from '../../support/versions.ts';

const required = (arch: string) => forArch(requiredArtifacts({ kubernetesVersion: VERSION }), arch);
const kubelet = (arch: string) => required(arch)[0] ?? expect.fail();

function become(platform: string, arch: string): void {
  Object.defineProperties(process, { platform: { value: platform }, arch: { value: arch } });
}

const { platform, arch } = process;
afterEach(() => become(platform, arch));

describe('on Apple silicon, with amd64 machines', () => {
  beforeEach(() => become('darwin', 'arm64'));

  it("this host gets macOS's tools, and the machines everything else, also for a rehearsal", () => {
    const all = [...withRehearsalPrograms(required('amd64'), VERSION), helmArtifact()];
    const own = all.filter((one) => osOf(one) === 'darwin');
    expect(own.flatMap(binariesFor).map(({ release }) => release?.url)).toEqual([
      expect.stringMatching(/\/darwin\/arm64\/kubectl$/),
      expect.stringMatching(/\/etcd-v[\d.]+-darwin-arm64\.zip$/),
      expect.stringMatching(/\/helm-v[\d.]+-darwin-arm64\.tar\.gz$/),
    ]);
    expect(all.filter((one) => !own.includes(one) && one.platform !== 'linux-amd64')).toEqual([]);
    expect(all).toContainEqual(expect.objectContaining({ kind: 'binary', name: 'kube-apiserver' }));
  });

  it('a bundle from an amd64 host serves only amd64 machines', () => {
    const bundle = { dir: '', architecture: 'amd64', sums: new Map([[`kubelet/${VERSION}/kubelet`, '']]) };
    expect(['amd64', 'arm64'].map((one) => bundleContains(bundle, kubelet(one)))).toEqual([true, false]);
  });

  it('local machines are refused, and hints name Homebrew', () => {
    expect(() => createDrivers()('local')).toThrow('local machines need Linux: run quorate in a Debian VM');
    expect(hostInstall(['age'])).toBe('brew install age');
  });
});

it("the cache has this host's architecture where earlier releases put it", () => {
  become('linux', 'x64');
  expect(['amd64', 'arm64'].map((one) => relativePath(fileKey(kubelet(one))))).toEqual([
    `kubelet/${VERSION}/kubelet`,
    `kubelet/${VERSION}/linux-arm64/kubelet`,
  ]);
  expect(() => required('riscv64')).toThrow('no binaries for the architecture "riscv64"');
});

it("the hint for a cross compiler's library enables its architecture", () => {
  expect(aptInstall(['libseccomp-dev:arm64'])).toBe(
    'dpkg --add-architecture arm64 && apt-get update && apt-get install libseccomp-dev:arm64',
  );
});
