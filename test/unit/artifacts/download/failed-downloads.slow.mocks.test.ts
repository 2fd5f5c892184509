// When a failed download starts a build, and when it stops the pull.
import { readFileSync } from 'node:fs';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import { MIRRORS } from '../../../helpers/replica/server.ts';
import {
  KUBECTL,
  named,
  PAUSE,
  published,
  pull,
  put,
  replaceClaims,
  replica,
  routes,
  runcKey,
} from '../support/replica.ts';
import { recordingContext } from '../support/sandbox.ts';

vi.mock('../../../../src/artifacts/build/index.ts', { spy: true });
vi.mock('../../../../src/artifacts/signatures/trusted-root.ts', { spy: true });
vi.mock('../../../../src/core/time/wait.ts', { spy: true });
const runcKeys = vi.hoisted((): unknown[] => []);
vi.mock('../../../../src/artifacts/signatures/runc-keys.ts', () => ({ RUNC_KEYS: runcKeys }));
runcKeys.push(runcKey);

describe('a download that breaks off', () => {
  it.each([
    ['kubectl', /kubectl$/],
    ['pause', /pause\/manifests\/sha256:/],
    ['pause', /pause\/manifests\/.*\.sig/],
  ])('starts no build of %s (%s), unless the variable allows it', async (name, cut) => {
    replica.isCut = (url) => cut.test(url);
    const artifacts = named(name);
    await expect(pull(artifacts)).rejects.toMatchObject({
      code: 'ARTIFACT_UNAVAILABLE',
      message: expect.stringContaining('did not finish'),
      hint: expect.stringContaining('QUORATE_ALLOW_BUILD=1'),
    });
    expect(replica.compiler.asked).toEqual([]);
    vi.stubEnv('QUORATE_ALLOW_BUILD', '1');
    await pull(artifacts);
    expect(replica.compiler.asked).toEqual([name]);
  });
});

describe.each(['runc', 'pause'])('%s', (name) => {
  const isStorage = (host: string) => /storage|assets|pkg\.dev/.test(host);

  it.each([
    ['is busy', 'HTTP 502', () => (replica.statusFor = () => 502)],
    ['limits requests', 'HTTP 429', () => (replica.statusFor = () => 429)],
    ['lacks it', 'HTTP 404', () => routes.clear()],
  ])('is not compiled if its server %s, unless the user follows the hint', async (_, reason, spoil) => {
    spoil();
    await expect(pull(named(name))).rejects.toMatchObject({
      code: 'ARTIFACT_UNAVAILABLE',
      message: expect.stringContaining(reason),
      hint: expect.stringContaining('QUORATE_ALLOW_BUILD=1'),
    });
    expect(replica.compiler.asked).toEqual([]);
    vi.stubEnv('QUORATE_ALLOW_BUILD', '1');
    await pull(named(name));
    expect(replica.compiler.asked).toEqual([name]);
  });

  it('is not compiled if only the target of a redirect is blocked', async () => {
    replica.isReachable = (host) => !isStorage(host);
    await expect(pull(named(name))).rejects.toThrow(
      /(storage\.test|githubusercontent\.com|pkg\.dev) through the proxy/,
    );
    expect(replica.compiler.asked).toEqual([]);
  });

  it.each([
    ['a proxy refuses every tunnel', () => (replica.isReachable = () => false)],
    ['a filter that decrypts TLS refuses every request', () => (replica.statusFor = () => 403)],
  ])('is compiled unasked if %s', async (_, block) => {
    block();
    await pull(named(name));
    expect(replica.compiler.asked).toEqual([name]);
  });
});

it('takes a 403 for a response if another server works', async () => {
  replica.statusFor = (host) => (host === 'github.com' ? 403 : undefined);
  await expect(pull(named('kubectl', 'runc'))).rejects.toThrow('HTTP 403');
  expect(replica.compiler.asked).toEqual([]);
});

it('keeps a packed image that a busy registry cannot replace', async () => {
  replica.isReachable = () => false;
  await pull(named('pause'));
  [replica.isReachable, replica.statusFor] = [() => true, () => 502];
  await pullArtifacts(recordingContext().ctx, named('pause'), { replacesPacked: true });
  expect(replica.compiler.asked).toEqual(['pause']);
});

describe('a mirror that lacks a layer', () => {
  const IMAGES = named('pause', 'coredns', 'metrics-server');
  const mirrors = (...hosts: string[]) => ({ mirrors: { 'registry.k8s.io': hosts.map((host) => `https://${host}`) } });
  const [FIRST, SECOND] = MIRRORS;
  /** The first layer, which all images share. */
  const read = (url: string) => JSON.parse(readFileSync(published.get(url) ?? '', 'utf8'));
  const LAYER: string = read(`${PAUSE}/manifests/${read(`${PAUSE}/manifests/3.10.2`).manifests[0].digest}`).layers[0]
    .digest;

  function fill(mirror: string, without?: string): void {
    for (const [url, path] of published)
      if (url.startsWith('https://registry.k8s.io/') && !(without && url.endsWith(without)))
        routes.set(url.replace('registry.k8s.io', mirror), path);
  }

  beforeEach(() => {
    replica.isReachable = (asked) => asked.includes('.mirror.test');
    fill(FIRST, LAYER);
  });

  it('leaves it to the next mirror, for all images that share it', async () => {
    fill(SECOND);
    expect((await pull(IMAGES, mirrors(FIRST, SECOND))).sources).toEqual(['registry', 'registry', 'registry']);
  });

  it('is asked again', async () => {
    replica.onRequest = () => {
      if (replica.requests.filter((url) => url.endsWith(LAYER)).length === 2) fill(FIRST);
    };
    expect((await pull(named('pause'), mirrors(FIRST))).sources).toEqual(['registry']);
  });

  it('starts no build', async () => {
    await expect(pull(IMAGES, mirrors(FIRST))).rejects.toThrow(`${LAYER} returned HTTP 404`);
    expect(replica.compiler.asked).toEqual([]);
  });
});

describe.each([
  ['kubectl', 'SIGNATURE_INVALID', 'build', () => put(`${KUBECTL}.sig`, 'AAAA')],
  ['kubectl', 'SIGNATURE_MISSING', 'build', () => routes.delete(`${KUBECTL}.sig`)],
  ['pause', 'SIGNATURE_INVALID', 'pack', replaceClaims],
])('%s with %s', (name, code, source, spoil) => {
  beforeEach(() => void spoil());

  it('stops the pull, and names both ways to go on', async () => {
    await expect(pull(named(name))).rejects.toMatchObject({
      message: expect.stringContaining('signature'),
      hint: expect.stringMatching(/QUORATE_SKIP_SIGNATURES=\S+.*QUORATE_ALLOW_BUILD=1/s),
    });
    expect(replica.compiler.asked).toEqual([]);
  });

  it('is built from source on request, with a warning', async () => {
    vi.stubEnv('QUORATE_ALLOW_BUILD', '1');
    expect(await pull(named(name))).toMatchObject({
      sources: [source],
      warnings: [expect.stringMatching(/signature.*; the download is not used$/)],
    });
  });

  it('stops the pull if signatures are required', async () => {
    vi.stubEnv('QUORATE_REQUIRE_SIGNATURES', '1');
    await expect(pull(named(name))).rejects.toMatchObject({ code });
    expect(replica.compiler.asked).toEqual([]);
  });
});
