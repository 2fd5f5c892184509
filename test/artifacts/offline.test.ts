// Hosts whose only routes lead to each other become a cluster, are upgraded and restored, all from bundles. One of them
// is the operator's: it has an operating system, and runs the quorate of the bundle.
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { HOST_PACKAGES } from '../../src/machines/packages/packages.ts';
import { mustRun, PREVIOUS_MINOR, VERSION } from '../support/cli.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';

const NAME = 'e2e-offline';
const [OLD, NEW] = [PREVIOUS_MINOR, VERSION] as const;
/** No member of the cluster. */
const OPERATOR = 'w2';
const MEMBERS = ['cp1', 'w1'] as const;
/** Everything but what the smallest installation with SSH has. */
const REMOVED = HOST_PACKAGES.filter((name) => !['dbus', 'iproute2', 'kmod', 'procps', 'util-linux'].includes(name));
const ARCHIVES = '/root/backups';
const FILE = '/root/cluster.yaml';
const IDENTITY = '/root/backup.agekey';

const { inside, exec, clusterYaml, keyPath } = useSshHosts(NAME, '10.93.2', { workers: 2 });
let directory = '';

/** quorate as the bundle of a version has it, on the operator's host. Fails with all output. */
async function operate(version: string, ...args: readonly string[]): Promise<string> {
  const argv = [`/srv/${version}/quorate/quorate`, '-f', FILE, ...args];
  const options = { timeoutMs: 50 * 60_000, allowFailure: true, env: { HOME: '/root', NO_COLOR: '1' } };
  const { exitCode, stdout, stderr } = await exec(OPERATOR, argv, options);
  expect(exitCode, `${args.join(' ')}\n${stderr}\n${stdout}`).toBe(0);
  return stdout;
}

const bundleFlags = (version: string) => ['--bundle', `/srv/${version}`, '--bundle-key', '/root/bundle.pub'];

/** What decides that nothing came from elsewhere: an empty cache, and a bundle with a verified signature. */
async function withBundle(version: string, ...args: readonly string[]): Promise<string> {
  await inside(OPERATOR, 'rm', '-rf', '/var/cache/quorate');
  return await operate(version, ...args, ...bundleFlags(version));
}

async function put(path: string, content: string | Uint8Array): Promise<void> {
  await exec(OPERATOR, ['sh', '-c', 'umask 077; cat > "$1"', 'put', path], { stdin: content });
}

/** The bundle as a person would carry it over. */
async function carry(version: string): Promise<void> {
  const [bundle, archive] = [join(directory, version), join(directory, 'bundle.tar')];
  const flags = ['-f', join(directory, 'cluster.yaml'), '--sign-key', join(directory, 'bundle.key')];
  await mustRun(['artifacts', 'bundle', bundle, '--kubernetes-version', version, ...flags]);
  await execa('tar', ['-C', bundle, '-cf', archive, '.']);
  await inside(OPERATOR, 'mkdir', '-p', `/srv/${version}`);
  const unpack = ['tar', '-xf', '-', '-C', `/srv/${version}`];
  await exec(OPERATOR, unpack, { stdin: { file: archive }, timeoutMs: 10 * 60_000 });
  for (const path of [bundle, archive]) await rm(path, { recursive: true });
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-offline-'));
  await chmod(directory, 0o700);
  await mustRun(['artifacts', 'create-key', join(directory, 'bundle.key')]);
  await writeFile(join(directory, 'cluster.yaml'), clusterYaml(NAME));
  for (const version of [OLD, NEW]) await carry(version);
  await put(FILE, clusterYaml(NAME, { machines: () => ({ ssh: { keyPath: '/root/key' } }) }));
  await put('/root/key', await readFile(keyPath));
  await put('/root/bundle.pub', await readFile(join(directory, 'bundle.key.pub')));
  for (const name of [...MEMBERS, OPERATOR]) {
    await exec(name, ['apt-get', 'purge', '--yes', '--autoremove', ...REMOVED], {
      timeoutMs: 10 * 60_000,
      env: { DEBIAN_FRONTEND: 'noninteractive' },
    });
    await inside(name, 'ip', 'route', 'delete', 'default');
  }
  await inside(OPERATOR, 'sh', '-c', `dpkg -i /srv/${OLD}/packages/*/age_*.deb`);
});
afterAll(async () => {
  if (directory !== '') await rm(directory, { recursive: true, force: true });
});

const kubectl = (...args: readonly string[]) => operate(NEW, 'kubectl', ...args);

const nodeVersions = async () =>
  (await kubectl('get', 'nodes', '-o', 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}')).trim().split(' ');

describe('hosts without a network', () => {
  it('have no route beyond each other, and no Node.js', async () => {
    for (const name of [...MEMBERS, OPERATOR]) {
      const route = await exec(name, ['ip', 'route', 'get', '192.0.2.1'], { allowFailure: true });
      expect(route.exitCode, route.stdout).not.toBe(0);
      expect((await exec(name, ['sh', '-c', 'command -v node'], { allowFailure: true })).exitCode).not.toBe(0);
    }
  });

  it('become a healthy cluster from a bundle, with packages that they lacked', async () => {
    await withBundle(OLD, 'up', '--yes');
    await operate(OLD, 'health', '--wait', '10m');
    expect(await nodeVersions()).toEqual([OLD, OLD]);
    for (const name of MEMBERS)
      expect((await inside(name, 'dpkg', '-s', 'socat', 'haproxy')).stdout).toContain('ok installed');
  });

  it('serve APIs of pods, which API servers reach without a default route', async () => {
    const service = 'apiservice/v1beta1.metrics.k8s.io';
    await kubectl('wait', '--for=condition=Available', '--timeout=10m', service);
  });

  it('have what the bundle says, by digest', async () => {
    const { components } = JSON.parse(await operate(OLD, 'artifacts', 'list', '--machine', 'cp1', '-o', 'json'));
    const wrong = components.filter(({ state }: { state: string }) => ['changed', 'missing', 'other'].includes(state));
    expect(wrong).toEqual([]);
    expect(components.length).toBeGreaterThan(20);
  });

  it('rehearse an upgrade with another bundle', async () => {
    const report = await operate(NEW, 'upgrade', '--to', NEW, '--rehearse', ...bundleFlags(NEW), '-o', 'json');
    expect(JSON.parse(report)).toMatchObject({ from: OLD, to: NEW, outcome: 'ok' });
  });

  it('are upgraded from that bundle', async () => {
    await withBundle(NEW, 'upgrade', '--to', NEW, '--yes');
    await operate(NEW, 'health', '--wait', '10m');
    expect(await nodeVersions()).toEqual([NEW, NEW]);
  });

  it('are restored from a backup after they have lost everything', async () => {
    await kubectl('create', 'configmap', 'kept', '--from-literal=word=offline');
    await operate(NEW, 'backup', 'key', 'export', IDENTITY);
    await inside(OPERATOR, 'mkdir', '-p', ARCHIVES);
    const saved = JSON.parse(await operate(NEW, 'backup', 'save', '--to', ARCHIVES, '-o', 'json'));
    await operate(NEW, 'down', '--yes');
    await withBundle(NEW, 'restore', saved.path, '--identity', IDENTITY, '--confirm', NAME);
    await operate(NEW, 'health', '--wait', '10m');
    expect(await kubectl('get', 'configmap', 'kept', '-o', 'jsonpath={.data.word}')).toBe('offline');
  });
});
