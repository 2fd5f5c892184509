// Releases that components.ts does not list: where their parts come from, and that they stay.

import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lazyBundle } from '../../../../src/artifacts/bundle/open.ts';
import { componentVersions, isKnownRelease } from '../../../../src/artifacts/components.ts';
import type { ReleaseNetwork } from '../../../../src/artifacts/download/http.ts';
import {
  discoverRelease,
  parseKubeadmConstants,
  parseKubeadmImages,
} from '../../../../src/artifacts/releases/learn.ts';
import { knownReleases, lookUpReleases } from '../../../../src/artifacts/releases/upstream.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { KUBERNETES_VERSIONS } from '../../../../src/spec/versions/releases.ts';
import { newestFirst } from '../../../../src/spec/versions/versions.ts';

const IMAGES = `registry.k8s.io/kube-apiserver:v1.36.9
registry.k8s.io/coredns/coredns:v1.14.9
registry.k8s.io/pause:3.10.2
registry.k8s.io/etcd:3.6.8-0
`;
const [NEWEST] = newestFirst(KUBERNETES_VERSIONS);
const ctx = silentContext();
const offline: ReleaseNetwork = {
  hasResponded: () => false,
  open: async (_ctx, url) => {
    throw new Error(`${new URL(url).host} cannot be resolved`);
  },
};
let dir: string;
const saved = { cache: process.env.QUORATE_CACHE_DIR, proxy: process.env.GOPROXY };

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'releases-'));
  Object.assign(process.env, { QUORATE_CACHE_DIR: join(dir, 'cache'), GOPROXY: 'off' });
});
afterEach(() => {
  for (const [name, value] of [['QUORATE_CACHE_DIR', saved.cache] as const, ['GOPROXY', saved.proxy] as const]) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
  rmSync(dir, { recursive: true, force: true });
});

/** A bundle whose kubeadm prints the images of its release. */
function bundleWith(version: string, images: string): string {
  const path = join(dir, 'bundle');
  const program = `#!/bin/sh\ncat <<'END'\n${images}END\n`;
  const relative = `kubeadm/${version}/kubeadm`;
  mkdirSync(join(path, `kubeadm/${version}`), { recursive: true });
  writeFileSync(join(path, relative), program);
  chmodSync(join(path, relative), 0o755);
  const sum = createHash('sha256').update(program).digest('hex');
  writeFileSync(join(path, 'SHA256SUMS'), `${sum}  ${relative}\n`);
  return path;
}

describe('a release that is not listed', () => {
  it('has the components of the previous listed release, or newer versions that its kubeadm names', async () => {
    expect(componentVersions('v1.36.2')).toEqual({ ...componentVersions('v1.36.1'), kubernetes: 'v1.36.2' });
    expect(isKnownRelease('v1.36.9')).toBe(false);
    await discoverRelease(ctx, 'v1.36.9', { bundle: lazyBundle(bundleWith('v1.36.9', IMAGES)), network: offline });
    expect(isKnownRelease('v1.36.9')).toBe(true);
    const listed = componentVersions('v1.36.3');
    // etcd does not go back from 3.6.16 to the 3.6.8 of kubeadm.
    expect(componentVersions('v1.36.9')).toEqual({ ...listed, kubernetes: 'v1.36.9', coredns: 'v1.14.9' });
  });

  it('is learned once: a second answer changes nothing', async () => {
    await discoverRelease(ctx, 'v1.36.9', { askMachine: async () => IMAGES, network: offline });
    const before = componentVersions('v1.36.9');
    const askMachine = async () => IMAGES.replace('v1.14.9', 'v1.15.0');
    await discoverRelease(ctx, 'v1.36.9', { askMachine, network: offline });
    expect(componentVersions('v1.36.9')).toEqual(before);
    expect(JSON.parse(readFileSync(join(dir, 'cache/releases/v1.36.9.json'), 'utf8'))).toEqual({
      etcd: 'v3.6.8',
      coredns: 'v1.14.9',
      pause: '3.10.2',
    });
  });

  it('is an error with the reason of every source when none has it', async () => {
    const error = await discoverRelease(ctx, 'v1.36.99', { network: offline }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'ARTIFACT_UNAVAILABLE', hint: expect.stringContaining('quorate upgrade') });
    expect((error as Error).message).toMatch(
      /v1\.36\.99 was not found:\n {2}cache: .*\n {2}download: dl\.k8s\.io .*\n {2}build: /,
    );
  });
});

describe('what kubeadm says', () => {
  const parts = { etcd: 'v3.6.8', coredns: 'v1.14.9', pause: '3.10.2' };

  it('is read from its output and from its source code alike', () => {
    expect(parseKubeadmImages(IMAGES)).toEqual(parts);
    const source = `	// DefaultEtcdVersion indicates the version
	DefaultEtcdVersion = "3.6.8-0"
	CoreDNSVersion = "v1.14.9"
	PauseVersion = "3.10.2"`;
    expect(parseKubeadmConstants(source)).toEqual(parts);
  });

  it('must name all components', () => {
    expect(() => parseKubeadmImages('registry.k8s.io/etcd:3.6.8-0\n')).toThrow('does not name coredns');
  });
});

describe('releases of upstream', () => {
  it('are the tested ones on a host that has never had a network, with the reason', async () => {
    const found = await lookUpReleases(ctx, { network: offline, env: { GOPROXY: 'off' } });
    expect(found.versions[0]).toBe(NEWEST);
    expect(found.problem).toContain('cannot be resolved');
    expect(found).not.toHaveProperty('checkedAt');
  });

  it('are remembered with the time of the answer', async () => {
    const answers: Readonly<Record<string, string>> = {
      'https://dl.k8s.io/release/stable-1.36.txt': 'v1.36.9',
      'https://proxy.example/k8s.io/kubernetes/@v/list': 'v1.35.12\nv1.37.0-rc.1\nv1.12.3\n',
    };
    const network: ReleaseNetwork = {
      hasResponded: () => true,
      open: async (_ctx, url) => {
        const text = answers[url];
        if (text === undefined) throw new Error(`${url} returned HTTP 404`);
        const { Readable } = await import('node:stream');
        return Object.assign(Readable.from([Buffer.from(text)]), { statusCode: 200, headers: {} }) as never;
      },
    };
    const now = new Date('2026-12-20T19:00:00.123Z');
    const env = { ...process.env, GOPROXY: 'https://proxy.example' };
    const found = await lookUpReleases(ctx, { network, env, now });
    expect(found).toMatchObject({ checkedAt: '2026-12-20T19:00:00Z' });
    expect(found.versions.slice(0, 3)).toEqual([NEWEST, 'v1.36.9', 'v1.36.8']);
    expect(found.versions).toContain('v1.35.12');
    expect(found.versions.join()).not.toMatch(/rc|v1\.12/);
    expect(await knownReleases()).toEqual(found);
    const later = await lookUpReleases(ctx, { network: offline, env: { GOPROXY: 'off' } });
    expect(later).toMatchObject({ ...found, problem: expect.stringContaining('dl.k8s.io') });
  });
});
