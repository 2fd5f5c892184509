// The first `up` of a user with internet, and a disaster without it. Everything runs in a network namespace that has
// no uplink, with a replica of upstream's servers on its loopback.

import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa, type ResultPromise } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Lock } from '../../src/artifacts/lock.ts';
import type { RehearsalReport } from '../../src/backup/rehearse.ts';
import type { ArtifactReport } from '../../src/cli/commands/artifacts/shared.ts';
import type { UpReport } from '../../src/cli/operations/up.ts';
import { silentContext } from '../../src/core/context.ts';
import { findImagePart } from '../../src/machines/local/images/kept-images.ts';
import { ensureBaseImage } from '../../src/machines/local/images/rootfs.ts';
import { debianCodename } from '../../src/machines/packages/debian.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { ROOT, VERSION } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';
import { buildTrusting, publishFromCache } from './online/upstream.ts';

const NAME = 'e2e-online';
const FILE = clusterFile('e2e-online');
/** Machines cannot use a server at 127.0.0.1, and CoreDNS does not start without one. */
const DNS_SERVER = '10.143.1.53';
/** Few connections would seldom lose their first packet by chance, so every fifth SYN is dropped too. */
const LOSS = `table ip loss {
  chain input {
    type filter hook input priority 0
    iif != lo accept
    th sport != { 53, 443 } th dport != { 53, 443 } accept
    numgen random mod 100 < 2 counter drop
    tcp flags == syn numgen inc mod 5 == 4 counter drop
  }
}`;

// Not in /tmp, which can be a tmpfs: machines have their disks here.
const dir = mkdtempSync('/var/tmp/quorate-online-');
const env = {
  NO_COLOR: '1',
  PATH: process.env.PATH ?? '',
  HOME: process.env.HOME ?? '',
  QUORATE_TIME_FACTOR: process.env.QUORATE_TIME_FACTOR ?? '',
  QUORATE_CACHE_DIR: join(dir, 'cache'),
  QUORATE_STATE_DIR: join(dir, 'state'),
  QUORATE_LOCK_FILE: '/dev/null',
  QUORATE_REQUIRE_SIGNATURES: '1',
  SSL_CERT_FILE: join(dir, 'authority.pem'),
  GOPROXY: 'off',
};
let namespace: ResultPromise | undefined;
let replica: ResultPromise | undefined;
let launcher = '';

const entering = (): string[] => ['--target', String(namespace?.pid), '--net', '--mount', `--wd=${ROOT}`];
const inside = (argv: readonly string[], more: object = {}) =>
  execa('nsenter', [...entering(), ...argv], { env: { ...env, ...more }, extendEnv: false, stdin: 'ignore' });
const quorate = async (...args: string[]): Promise<string> => (await inside([launcher, '-f', FILE, ...args])).stdout;
const json = async <T>(...args: string[]): Promise<T> => JSON.parse(await quorate(...args, '-o', 'json')) as T;
/** A step of upstream.yml. */
const weekly = (step: string) =>
  inside(['sh', 'scripts/ci/upstream.sh', step, NAME, launcher, '-f', FILE], { REPORTS: dir });

async function ready(process: ResultPromise): Promise<void> {
  await Promise.race([once(process.stdout ?? process.nodeChildProcess, 'data'), process]);
}

async function stop(process: ResultPromise | undefined): Promise<void> {
  process?.stdin?.end();
  await process;
}

beforeAll(async () => {
  launcher = buildTrusting(join(dir, 'program'), await publishFromCache(dir, (await loadSpec(FILE)).spec));
  // The replica has no Debian mirror, so the operating system of the machines is all that the cache starts with.
  const id = await ensureBaseImage(silentContext(), await debianCodename(undefined));
  const rootfs = join(env.QUORATE_CACHE_DIR, 'rootfs', id);
  mkdirSync(dirname(rootfs), { recursive: true });
  await execa('cp', ['--archive', '--reflink=auto', (await findImagePart('rootfs', id)) ?? '', rootfs]);
  namespace = execa('unshare', [
    '--net',
    '--mount',
    'sh',
    join(ROOT, 'test/artifacts/online/namespace.sh'),
    dir,
    DNS_SERVER,
  ]);
  await ready(namespace);
  replica = execa('nsenter', [
    ...entering(),
    process.execPath,
    'scripts/run-ts.mjs',
    'test/artifacts/online/serve.ts',
    dir,
    DNS_SERVER,
  ]);
  await ready(replica);
});

afterAll(async () => {
  try {
    if (replica !== undefined) await quorate('down', '--yes');
  } finally {
    await stop(replica);
    await stop(namespace);
  }
  rmSync(dir, { recursive: true });
});

describe('with a replica of upstream', () => {
  it("make lock, which trusts only Sigstore's own root, pins nothing with the replica's signatures", async () => {
    const path = join(dir, 'lock.json');
    const result = await inside(['make', 'lock', `ARGS=${VERSION}`], { QUORATE_LOCK_FILE: path }).catch(
      (error) => error,
    );
    expect(result.stderr).toMatch(/not verified: \S+\/kubelet: .* its certificate is not from Sigstore/);
    expect(result.exitCode).not.toBe(0);
    const { files, images } = JSON.parse(readFileSync(path, 'utf8')) as Lock;
    const projects = Object.keys(files).map((url) => url.split('/')[3]);
    expect(projects).toEqual(['containernetworking', 'containernetworking', 'etcd-io', 'etcd-io']);
    expect(images).toEqual({});
  });

  it('a cluster starts from an empty cache while 2 % of packets are lost, and nothing is compiled', async () => {
    await execa('nsenter', [...entering(), 'nft', '-f', '-'], { input: LOSS });
    await weekly('up');
    const { components, conditions } = JSON.parse(readFileSync(join(dir, 'up.json'), 'utf8')) as UpReport;
    const { artifacts } = await json<ArtifactReport>('artifacts', 'list');
    expect(components).toEqual({ official: artifacts.length, built: 0, fromBundle: 0, notCached: 0 });
    expect(conditions.filter(({ state }) => state === 'failed')).toEqual([]);
    const unsigned = artifacts.filter(({ signedBy }) => signedBy === undefined).map(({ upstream }) => upstream);
    expect(unsigned.filter((url) => !/\/(etcd-io|containernetworking)\//.test(url ?? ''))).toEqual([]);
    expect(artifacts.filter(({ path = '' }) => statSync(path).uid !== 0)).toEqual([]);
    const { stdout } = await inside(['nft', 'list', 'table', 'ip', 'loss']);
    const [byChance = 0, firstPackets = 0] = [...stdout.matchAll(/packets (\d+)/g)].map(([, count]) => Number(count));
    process.stdout.write(`dropped ${byChance} packets by chance, and ${firstPackets} first packets of connections\n`);
    expect(Math.min(byChance, firstPackets)).toBeGreaterThan(0);
  });
});

describe('then, without any network', () => {
  beforeAll(() => stop(replica));

  it('up ends with where the components came from', async () => {
    expect(await quorate('up', '--yes')).toMatch(/\ncomponents: \d+ official, 0 built here$/);
  });

  it('the weekly workflow restores a backup, and shows the run', async () => {
    await weekly('restore');
    expect((await weekly('show')).stdout).toContain(`cluster ${NAME}`);
  });

  it('the cluster is backed up, rehearsed and restored', async () => {
    await quorate('kubectl', 'create', 'configmap', 'kept', '--from-literal=word=online');
    await quorate('backup', 'save');
    await quorate('kubectl', 'delete', 'configmap', 'kept');
    await quorate('backup', 'verify');
    expect(await json<RehearsalReport>('backup', 'rehearse')).toMatchObject({ outcome: 'ok' });
    // A restore does not need the binary that only rehearsals run.
    rmSync(join(env.QUORATE_CACHE_DIR, 'artifacts/kube-apiserver', VERSION, 'kube-apiserver'));
    await quorate('restore', 'latest', '--confirm', NAME);
    expect(await quorate('kubectl', 'get', 'configmap', 'kept', '-o', 'jsonpath={.data.word}')).toBe('online');
  });
});
