// Whole pulls from a replica of upstream's servers. Only the compiler is replaced.
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { updateLock } from '../../../scripts/lock/update.ts';
import { bundledArchitectures, lazyBundle } from '../../../src/artifacts/bundle/open.ts';
import { artifactFile, writeBundle } from '../../../src/artifacts/bundle/write.ts';
import { requiredArtifacts, withRehearsalPrograms } from '../../../src/artifacts/catalog.ts';
import { listArtifacts } from '../../../src/artifacts/list.ts';
import type { Lock } from '../../../src/artifacts/lock.ts';
import { ARCHITECTURES, archOf, forArchitectures, goArch } from '../../../src/artifacts/platform.ts';
import { pullArtifacts } from '../../../src/artifacts/pull.ts';
import { prefetchArtifacts } from '../../../src/artifacts/stock.ts';
import { etcdutlFor, programsToRehearse } from '../../../src/backup/programs.ts';
import type { ArchiveLabel } from '../../../src/backup-archive/format.ts';
import type { Session } from '../../../src/cli/command.ts';
import { run as runPull } from '../../../src/cli/commands/artifacts/pull.ts';
import { originsLine } from '../../../src/cli/screens/origins.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { demoSpec } from '../../../src/spec/init.ts';
import {
  dir,
  KUBECTL,
  NO_LOCK,
  named,
  PAUSE,
  PINNED,
  pull,
  put,
  REQUIRED,
  replica,
  routes,
  runcKey,
  SPEC,
  sandbox,
  server,
  urlsLike,
  VERSION,
} from './support/replica.ts';
import { recordingContext } from './support/sandbox.ts';

vi.mock('../../../src/artifacts/build/index.ts', { spy: true });
vi.mock('../../../src/artifacts/signatures/trusted-root.ts', { spy: true });
vi.mock('../../../src/core/time/wait.ts', { spy: true });
const runcKeys = vi.hoisted((): unknown[] => []);
vi.mock('../../../src/artifacts/signatures/runc-keys.ts', () => ({ RUNC_KEYS: runcKeys }));
runcKeys.push(runcKey);

it('keeps the downloads for a mixed cluster apart, also in a bundle', async () => {
  const { ctx } = recordingContext();
  const wanted = forArchitectures(named('kubelet', 'etcdutl', 'pause'), ARCHITECTURES);
  const cached = await pullArtifacts(ctx, wanted);
  await writeBundle(ctx, join(dir, 'mixed'), cached.map(artifactFile));
  vi.stubEnv('QUORATE_CACHE_DIR', join(dir, 'offline'));
  replica.isReachable = () => false;
  const bundle = lazyBundle(join(dir, 'mixed'));
  expect(bundledArchitectures(await bundle(ctx))).toEqual(ARCHITECTURES);
  const copies = await pullArtifacts(ctx, wanted, { bundle });
  expect(new Set(copies.map(({ sha256 }) => sha256)).size).toBe(6);
  for (const { artifact, path } of copies) {
    const mark = artifact.kind === 'binary' ? `${artifact.name} for ` : '"architecture":"';
    expect(readFileSync(path, 'latin1')).toContain(mark + archOf(artifact));
  }
  expect(replica.compiler.asked).toEqual([]);
});

it('verifies, bundles and locks the releases of spec.versions, and packs an etcd whose image is not out yet', async () => {
  const { ctx } = recordingContext();
  const wanted = requiredArtifacts(PINNED).filter(({ name }) => name in PINNED.versions);
  const { listed } = await pull(wanted);
  expect(listed.map(({ artifact, source, signedBy }) => `${artifact.version} ${source} ${!!signedBy}`).join()).toBe(
    'v3.6.18 download false,v2.4.3 download true,v1.5.4 download true,3.6.18-0 pack false',
  );
  await writeBundle(ctx, join(dir, 'pinned'), (await pullArtifacts(ctx, wanted)).map(artifactFile));
  replica.isReachable = (host) => host.includes('github');
  const { files } = (await updateLock(ctx, NO_LOCK, [PINNED])).lock;
  expect(Object.keys(files).filter((url) => /v3.6.18|v2.4.3|v1.5.4/.test(url))).toHaveLength(6);
  vi.stubEnv('QUORATE_CACHE_DIR', join(dir, 'pinned-offline'));
  replica.isReachable = () => false;
  await pullArtifacts(ctx, wanted, { bundle: lazyBundle(join(dir, 'pinned')) });
  expect(replica.compiler.asked).toEqual([]);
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
    replica.isReachable = () => false;
    const programs = await programsToRehearse(ctx, SPEC, VERSION, undefined);
    expect(readFileSync(programs['kube-apiserver'], 'utf8')).toBe(`kube-apiserver for ${goArch()}`);
    // A backup of an earlier patch release.
    expect(await etcdutlFor(ctx, SPEC, label('v1.36.1', '3.6.14'), undefined)).toMatchObject({
      path: programs.etcdutl,
    });
    expect(replica.compiler.asked).toEqual([]);
    expect(statSync(programs.etcdutl)).toMatchObject({ uid: process.geteuid?.(), mode: 0o100755 });
  });

  it('is not filled by a compiler for a cluster that runs already', async () => {
    replica.isReachable = () => false;
    const { ctx, events } = recordingContext();
    const origins = await prefetchArtifacts(ctx, SPEC, { mayBuild: true });
    expect(originsLine(origins, PLAIN_THEME)).toContain(`0 built here, ${REQUIRED.length} not in the cache`);
    expect(JSON.stringify(events.filter(({ code }) => code === 'warning'))).toContain('run: quorate artifacts pull');
    expect(replica.compiler.asked).toEqual([]);
  });

  it('counts what was built, and gets the binary of a rehearsal from the compiler only after a change', async () => {
    for (const url of urlsLike(/\/(kubectl|kube-apiserver)$/)) routes.delete(url);
    vi.stubEnv('QUORATE_ALLOW_BUILD', '1');
    await pull(REQUIRED);
    const { ctx } = recordingContext();
    await prefetchArtifacts(ctx, SPEC, { mayBuild: false });
    expect(replica.compiler.asked).toEqual(['kubectl']);
    expect(await prefetchArtifacts(ctx, SPEC, { mayBuild: true })).toMatchObject({
      official: REQUIRED.length - 1,
      built: 1,
    });
    expect(replica.compiler.asked).toEqual(['kubectl', 'kube-apiserver']);
    expect((await listArtifacts(withRehearsalPrograms(REQUIRED, VERSION))).every(({ path }) => path)).toBe(true);
  });

  it('is what artifacts pull leaves too', async () => {
    const session = { ctx: recordingContext().ctx, spec: async () => SPEC } as unknown as Session;
    await runPull(session, { options: {}, args: [[]] } as unknown as Parameters<typeof runPull>[1]);
    const listed = await listArtifacts(withRehearsalPrograms(REQUIRED, VERSION));
    expect(listed.filter(({ state }) => state !== 'cached')).toEqual([]);
  });

  it('needs only etcdutl to open a backup of another version', async () => {
    replica.isReachable = () => false;
    const etcdutl = await etcdutlFor(recordingContext().ctx, demoSpec(), label(VERSION, '3.6.16'), undefined);
    expect(etcdutl.version).toBe('v3.6.16');
    expect(replica.compiler.asked).toEqual(['etcdutl']);
  });
});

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
    replica.requests = [];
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
    expect(replica.requests.filter((url) => !/kubectl$|\/sha256:\w+$|\/v2\/$|\.sha256$/.test(url))).toEqual([]);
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
    expect(replica.compiler.asked).toEqual([]);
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
