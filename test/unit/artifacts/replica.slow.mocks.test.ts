// Whole pulls from a replica of upstream's servers, behind a proxy on loopback. Only the compiler is replaced.
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { updateLock } from '../../../scripts/lock/update.ts';
import { buildSource } from '../../../src/artifacts/build/index.ts';
import { bundledArchitectures, lazyBundle } from '../../../src/artifacts/bundle/open.ts';
import { artifactFile, writeBundle } from '../../../src/artifacts/bundle/write.ts';
import { allArtifacts, requiredArtifacts, withRehearsalPrograms } from '../../../src/artifacts/catalog.ts';
import { listArtifacts } from '../../../src/artifacts/list.ts';
import type { Lock } from '../../../src/artifacts/lock.ts';
import { ARCHITECTURES, archOf, forArchitectures, goArch } from '../../../src/artifacts/platform.ts';
import { pullArtifacts } from '../../../src/artifacts/pull.ts';
import { trustedRoot } from '../../../src/artifacts/signatures/trusted-root.ts';
import { prefetchArtifacts } from '../../../src/artifacts/stock.ts';
import type { Artifact } from '../../../src/artifacts/types.ts';
import { etcdutlFor, programsToRehearse } from '../../../src/backup/programs.ts';
import type { ArchiveLabel } from '../../../src/backup-archive/format.ts';
import type { Session } from '../../../src/cli/command.ts';
import { run as runPull } from '../../../src/cli/commands/artifacts/pull.ts';
import { originsLine } from '../../../src/cli/screens/origins.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { sleep } from '../../../src/core/wait.ts';
import { demoSpec } from '../../../src/spec/init.ts';
import type { RegistriesSpec } from '../../../src/spec/types.ts';
import { startProxy, startTlsServer } from '../../helpers/downloads.ts';
import { publish } from '../../helpers/replica/publish.ts';
import { HOSTS, MIRRORS, replicaListener } from '../../helpers/replica/server.ts';
import { fakeSource } from './support/fake-source.ts';
import { recordingContext, useSandbox } from './support/sandbox.ts';

vi.mock('../../../src/artifacts/build/index.ts', { spy: true });
vi.mock('../../../src/artifacts/signatures/trusted-root.ts', { spy: true });
vi.mock('../../../src/core/wait.ts', { spy: true });
const runcKeys = vi.hoisted((): unknown[] => []);
vi.mock('../../../src/artifacts/signatures/runc-keys.ts', () => ({ RUNC_KEYS: runcKeys }));

const VERSION = 'v1.36.3';
/** Manifests are pinned, so the replica cannot invent them: test/contract/manifests.test.ts has the real ones. */
const SPEC = { ...demoSpec(), kubernetesVersion: VERSION, services: undefined, storage: undefined };
const REQUIRED = requiredArtifacts(SPEC);
const KUBECTL = `https://dl.k8s.io/release/${VERSION}/bin/linux/${goArch()}/kubectl`;
const PAUSE = 'https://registry.k8s.io/v2/pause';
const PINNED = { ...SPEC, versions: { runc: 'v1.5.4', containerd: 'v2.4.3', etcd: 'v3.6.18' } };
const NO_LOCK: Lock = { files: {}, images: {} };
const INSIDE_IMAGES = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'coredns'];

const dir = mkdtempSync(join(tmpdir(), 'quorate-replica-'));
const { routes, root, runcKey, put } = await publish(dir, {
  kubernetesVersion: VERSION,
  versions: PINNED.versions,
  artifacts: [
    ...allArtifacts(VERSION),
    ...[...INSIDE_IMAGES, 'prometheus', 'alertmanager', 'traefik'].map(
      (name) => ({ kind: 'binary', name, version: '', installPath: '' }) as const,
    ),
  ],
  binary: ({ name }, architecture) => Buffer.from(`${name} for ${architecture}`),
});
runcKeys.push(runcKey);
const published = new Map(routes);
let requests: string[] = [];
let onRequest: (url: string) => void;
let isCut: (url: string) => boolean;
const listener = replicaListener(routes, (url) => {
  requests.push(url);
  onRequest(url);
});
const server = await startTlsServer(HOSTS, dir, (request, response) =>
  isCut(decodeURIComponent(request.url ?? '')) ? request.socket.destroy() : listener(request, response),
);
let isReachable: (host: string) => boolean;
const proxy = await startProxy(server, { answer: (asked) => (isReachable(asked) ? undefined : 403) });
let compiler: ReturnType<typeof fakeSource>;

const sandbox = useSandbox();
beforeEach(() => {
  routes.clear();
  for (const [url, path] of published) routes.set(url, path);
  [requests, onRequest, isCut, isReachable] = [[], () => {}, () => false, () => true];
  compiler = fakeSource('build', 'everything');
  vi.mocked(buildSource).mockReturnValue(compiler);
  vi.mocked(sleep).mockResolvedValue();
  vi.mocked(trustedRoot).mockReturnValue(root);
  vi.stubEnv('HTTPS_PROXY', `http://127.0.0.1:${proxy.port}`).stubEnv('SSL_CERT_FILE', server.caFile);
  vi.stubEnv('NO_PROXY', 'none.test');
});
afterEach(() => vi.unstubAllEnvs());
afterAll(async () => {
  await Promise.all([proxy.close(), server.close()]);
  rmSync(dir, { recursive: true });
});

const named = (...names: string[]): readonly Artifact[] => REQUIRED.filter(({ name }) => names.includes(name));
const urlsLike = (pattern: RegExp): readonly string[] => [...routes.keys()].filter((url) => pattern.test(url));

async function pull(artifacts: readonly Artifact[], registries?: RegistriesSpec) {
  const { ctx, events } = recordingContext();
  await pullArtifacts(ctx, artifacts, { registries });
  const listed = await listArtifacts(artifacts);
  const warnings = events.flatMap((event) => (event.code === 'warning' ? [event.data.text] : []));
  return { listed, sources: listed.map(({ source }) => source), warnings };
}

it('keeps the downloads for a mixed cluster apart, also in a bundle', async () => {
  const { ctx } = recordingContext();
  const wanted = forArchitectures(named('kubelet', 'etcdutl', 'pause'), ARCHITECTURES);
  const cached = await pullArtifacts(ctx, wanted);
  await writeBundle(ctx, join(dir, 'mixed'), cached.map(artifactFile));
  vi.stubEnv('QUORATE_CACHE_DIR', join(dir, 'offline'));
  isReachable = () => false;
  const bundle = lazyBundle(join(dir, 'mixed'));
  expect(bundledArchitectures(await bundle(ctx))).toEqual(ARCHITECTURES);
  const copies = await pullArtifacts(ctx, wanted, { bundle });
  expect(new Set(copies.map(({ sha256 }) => sha256)).size).toBe(6);
  for (const { artifact, path } of copies) {
    const mark = artifact.kind === 'binary' ? `${artifact.name} for ` : '"architecture":"';
    expect(readFileSync(path, 'latin1')).toContain(mark + archOf(artifact));
  }
  expect(compiler.asked).toEqual([]);
});

it('verifies, bundles and locks the releases of spec.versions, and packs an etcd whose image is not out yet', async () => {
  const { ctx } = recordingContext();
  const wanted = requiredArtifacts(PINNED).filter(({ name }) => name in PINNED.versions);
  const { listed } = await pull(wanted);
  expect(listed.map(({ artifact, source, signedBy }) => `${artifact.version} ${source} ${!!signedBy}`).join()).toBe(
    'v3.6.18 download false,v2.4.3 download true,v1.5.4 download true,3.6.18-0 pack false',
  );
  await writeBundle(ctx, join(dir, 'pinned'), (await pullArtifacts(ctx, wanted)).map(artifactFile));
  isReachable = (host) => host.includes('github');
  const { files } = (await updateLock(ctx, NO_LOCK, [PINNED])).lock;
  expect(Object.keys(files).filter((url) => /v3.6.18|v2.4.3|v1.5.4/.test(url))).toHaveLength(6);
  vi.stubEnv('QUORATE_CACHE_DIR', join(dir, 'pinned-offline'));
  isReachable = () => false;
  await pullArtifacts(ctx, wanted, { bundle: lazyBundle(join(dir, 'pinned')) });
  expect(compiler.asked).toEqual([]);
});

describe('the cache after up', () => {
  const label = (kubernetesVersion: string, etcdVersion: string) =>
    ({ kubernetesVersion, etcdVersion }) as ArchiveLabel;

  it('has official components, and all that opens and rehearses a backup without a network', async () => {
    const { ctx } = recordingContext();
    vi.stubEnv('QUORATE_REQUIRE_SIGNATURES', '1');
    await pull(REQUIRED);
    const origins = await prefetchArtifacts(ctx, SPEC, { mayBuild: true });
    expect(originsLine(origins, PLAIN_THEME)).toBe(`components: ${REQUIRED.length} official, 0 built here`);
    isReachable = () => false;
    const programs = await programsToRehearse(ctx, SPEC, VERSION, undefined);
    expect(readFileSync(programs['kube-apiserver'], 'utf8')).toBe(`kube-apiserver for ${goArch()}`);
    // A backup of an earlier patch release.
    expect(await etcdutlFor(ctx, SPEC, label('v1.36.1', '3.6.14'), undefined)).toMatchObject({
      path: programs.etcdutl,
    });
    expect(compiler.asked).toEqual([]);
    expect(statSync(programs.etcdutl)).toMatchObject({ uid: process.geteuid?.(), mode: 0o100755 });
  });

  it('is not filled by a compiler for a cluster that runs already', async () => {
    isReachable = () => false;
    const { ctx, events } = recordingContext();
    const origins = await prefetchArtifacts(ctx, SPEC, { mayBuild: true });
    expect(originsLine(origins, PLAIN_THEME)).toContain(`0 built here, ${REQUIRED.length} not in the cache`);
    expect(JSON.stringify(events.filter(({ code }) => code === 'warning'))).toContain('run: quorate artifacts pull');
    expect(compiler.asked).toEqual([]);
  });

  it('counts what was built, and gets the binary of a rehearsal from the compiler only after a change', async () => {
    for (const url of urlsLike(/\/(kubectl|kube-apiserver)$/)) routes.delete(url);
    await pull(REQUIRED);
    const { ctx } = recordingContext();
    await prefetchArtifacts(ctx, SPEC, { mayBuild: false });
    expect(compiler.asked).toEqual(['kubectl']);
    expect(await prefetchArtifacts(ctx, SPEC, { mayBuild: true })).toMatchObject({
      official: REQUIRED.length - 1,
      built: 1,
    });
    expect(compiler.asked).toEqual(['kubectl', 'kube-apiserver']);
    expect((await listArtifacts(withRehearsalPrograms(REQUIRED, VERSION))).every(({ path }) => path)).toBe(true);
  });

  it('is what artifacts pull leaves too', async () => {
    const session = { ctx: recordingContext().ctx, spec: async () => SPEC } as unknown as Session;
    await runPull(session, { options: {}, args: [[]] } as unknown as Parameters<typeof runPull>[1]);
    const listed = await listArtifacts(withRehearsalPrograms(REQUIRED, VERSION));
    expect(listed.filter(({ state }) => state !== 'cached')).toEqual([]);
  });

  it('needs only etcdutl to open a backup of another version', async () => {
    isReachable = () => false;
    const etcdutl = await etcdutlFor(recordingContext().ctx, demoSpec(), label(VERSION, '3.6.16'), undefined);
    expect(etcdutl.version).toBe('v3.6.16');
    expect(compiler.asked).toEqual(['etcdutl']);
  });
});

describe('a download that breaks off', () => {
  it.each([
    ['kubectl', /kubectl$/],
    ['pause', /pause\/manifests\/sha256:/],
    ['pause', /pause\/manifests\/.*\.sig/],
  ])('starts no build of %s (%s), unless the user follows the hint', async (name, cut) => {
    isCut = (url) => cut.test(url);
    const artifacts = named(name);
    await expect(pull(artifacts)).rejects.toMatchObject({
      code: 'ARTIFACT_UNAVAILABLE',
      message: expect.stringContaining('did not finish'),
      hint: expect.stringContaining('QUORATE_BUILD_IF_INTERRUPTED=1'),
    });
    expect(compiler.asked).toEqual([]);
    vi.stubEnv('QUORATE_BUILD_IF_INTERRUPTED', '1');
    await pull(artifacts);
    expect(compiler.asked).toEqual([name]);
  });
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
    isReachable = (asked) => asked.includes('.mirror.test');
    fill(FIRST, LAYER);
  });

  it('leaves it to the next mirror, for all images that share it', async () => {
    fill(SECOND);
    expect((await pull(IMAGES, mirrors(FIRST, SECOND))).sources).toEqual(['registry', 'registry', 'registry']);
  });

  it('is asked again', async () => {
    onRequest = () => {
      if (requests.filter((url) => url.endsWith(LAYER)).length === 2) fill(FIRST);
    };
    expect((await pull(named('pause'), mirrors(FIRST))).sources).toEqual(['registry']);
  });

  it('starts no build', async () => {
    await expect(pull(IMAGES, mirrors(FIRST))).rejects.toThrow(`${LAYER} returned HTTP 404`);
    expect(compiler.asked).toEqual([]);
  });
});

describe.each([
  ['kubectl', 'SIGNATURE_INVALID', 'build', () => put(`${KUBECTL}.sig`, 'AAAA')],
  ['kubectl', 'SIGNATURE_MISSING', 'build', () => routes.delete(`${KUBECTL}.sig`)],
  ['pause', 'SIGNATURE_INVALID', 'pack', replaceClaims],
])('%s with %s', (name, code, source, spoil) => {
  beforeEach(() => void spoil());

  it('is built from source, with a warning', async () => {
    expect(await pull(named(name))).toMatchObject({
      sources: [source],
      warnings: [expect.stringMatching(/signature.*; the download is not used$/)],
    });
  });

  it('stops the pull if signatures are required', async () => {
    vi.stubEnv('QUORATE_REQUIRE_SIGNATURES', '1');
    await expect(pull(named(name))).rejects.toMatchObject({ code });
    expect(compiler.asked).toEqual([]);
  });
});

function replaceClaims(): void {
  for (const url of urlsLike(/\/pause\/blobs\//))
    if (readFileSync(routes.get(url) ?? '', 'utf8').includes('docker-manifest-digest')) put(url, '{}');
}

describe('the lock file', () => {
  const update = (before: Lock = NO_LOCK) =>
    updateLock(recordingContext().ctx, before, [{ kubernetesVersion: VERSION }]);
  let complete: Lock | undefined;

  async function useLock(): Promise<Lock> {
    if (complete === undefined) {
      const { lock, problems } = await update();
      expect(problems).toEqual([]);
      complete = lock;
    }
    writeFileSync(join(sandbox.dir, 'lock.json'), JSON.stringify(complete));
    vi.stubEnv('QUORATE_LOCK_FILE', join(sandbox.dir, 'lock.json'));
    requests = [];
    return complete;
  }

  it('pins both architectures, and a pull then needs no checksum, signature or tag', async () => {
    const { files, images } = await useLock();
    expect(Object.keys(files).filter((url) => url.endsWith('/kubectl'))).toHaveLength(2);
    expect(Object.keys(images['registry.k8s.io/pause:3.10.2']?.manifests ?? {})).toEqual(['amd64', 'arm64']);
    routes.delete(`${KUBECTL}.sha256`);
    const { listed, sources } = await pull(named('kubectl', 'pause'));
    expect(sources).toEqual(['download', 'registry']);
    expect(listed.map(({ signedBy }) => signedBy?.split('@')[0])).toEqual(['krel-staging', 'krel-trust']);
    expect(requests.filter((url) => !/kubectl$|\/sha256:\w+$|\/v2\/$|\.sha256$/.test(url))).toEqual([]);
  });

  it('stops a pull of other content', async () => {
    const { images } = await useLock();
    const refusal = { code: 'ARTIFACT_CORRUPT', message: expect.stringContaining('the lock file pins') };
    put(KUBECTL, 'other');
    await expect(pull(named('kubectl'))).rejects.toMatchObject(refusal);
    const pinned = `${PAUSE}/manifests/${images['registry.k8s.io/pause:3.10.2']?.manifests[goArch()]}`;
    put(pinned, '{}');
    await expect(pull(named('pause'))).rejects.toMatchObject(refusal);
    routes.delete(pinned);
    put(`${PAUSE}/manifests/3.10.2`, '{}');
    await expect(pull(named('pause'))).rejects.toMatchObject(refusal);
    expect(compiler.asked).toEqual([]);
  });

  it('gets no digest that is not verified, keeps one that upstream has changed, and drops unused ones', async () => {
    const etcd = urlsLike(/etcd-.*amd64\.tar\.gz$/)[0] ?? '';
    const old = { sha256: 'a'.repeat(64) };
    put(`${KUBECTL}.sig`, 'AAAA');
    for (const url of urlsLike(/\/pause\/manifests\/.*\.sig$/)) routes.delete(url);
    vi.stubEnv('QUORATE_SKIP_SIGNATURES', 'flannel');
    const { lock, problems } = await update({ files: { [etcd]: old, 'https://dl.k8s.io/gone': old }, images: {} });
    const refused = [KUBECTL, 'ghcr.io/flannel-io/flannel:v0.28.4', 'registry.k8s.io/pause:3.10.2'];
    expect(problems.map((line) => line.split(': ')[0])).toEqual([...refused, etcd].sort());
    const entries = { ...lock.files, ...lock.images };
    expect([...refused, 'https://dl.k8s.io/gone'].filter((name) => name in entries)).toEqual([]);
    expect(entries[etcd]).toEqual(old);
  });

  it('is named if it cannot be read', async () => {
    vi.stubEnv('QUORATE_LOCK_FILE', server.caFile);
    await expect(pull(named('kubectl'))).rejects.toMatchObject({ code: 'USAGE' });
  });
});
