// spec.registries against a real registry: quorate itself and containerd, with the files that machines get, in a
// network namespace that has nothing else.
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { readRegistryAccess } from '../../src/artifacts/download/registry-access.ts';
import { filesOf } from '../../src/node/component.ts';
import { registries } from '../../src/node/containerd/registries.ts';
import type { RegistriesSpec } from '../../src/spec/types.ts';
import { unpackDockerRegistry } from '../helpers/artifacts/docker-registry.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { nodeInput } from '../helpers/system/files.ts';
import { artifactPath } from '../support/artifacts.ts';
import { CLUSTER_FILE, mustRun, quorate, ROOT } from '../support/cli.ts';
import { makeFacts } from '../unit/node/helpers.ts';

const NAMESPACE = `q-registries-${process.pid}`;
const SETTINGS = join('/etc/netns', NAMESPACE);
const IN_NAMESPACE = ['ip', 'netns', 'exec', NAMESPACE];

describe('registries', () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-registries-'));
  const credentials = join(dir, 'logins.json');
  const ca = join(dir, 'authority.pem');
  let servers: ChildProcess;
  let containerd: ChildProcess;

  beforeAll(async () => {
    unpackDockerRegistry(dir);
    execFileSync('ip', ['netns', 'add', NAMESPACE]);
    execFileSync('ip', ['-n', NAMESPACE, 'link', 'set', 'lo', 'up']);
    mkdirSync(SETTINGS, { recursive: true });
    writeFileSync(join(SETTINGS, 'resolv.conf'), 'nameserver 127.0.0.3\n');
    const argv = [...IN_NAMESPACE, process.execPath, 'scripts/run-ts.mjs', 'test/artifacts/registries/servers.ts', dir];
    servers = spawn(argv[0] ?? '', argv.slice(1), { cwd: ROOT, stdio: ['pipe', 'pipe', 'inherit'] });
    await Promise.race([once(servers.stdout ?? servers, 'data'), once(servers, 'exit').then(() => Promise.reject())]);
    writeFileSync(
      join(dir, 'containerd.toml'),
      `version = 3\nroot = '${dir}/root'\nstate = '${dir}/state'\n[grpc]\naddress = '${dir}/containerd.sock'\n`,
    );
    const program = await artifactPath('containerd');
    const daemon = [
      ...IN_NAMESPACE.slice(1),
      program,
      '--config',
      join(dir, 'containerd.toml'),
      '--log-level',
      'error',
    ];
    containerd = spawn('ip', daemon, { stdio: 'ignore' });
  });

  afterAll(async () => {
    containerd.kill();
    await once(containerd, 'exit');
    servers.stdin?.end();
    if (servers.exitCode === null) await once(servers, 'exit');
    execFileSync('ip', ['netns', 'delete', NAMESPACE]);
    for (const path of [SETTINGS, dir]) rmSync(path, { recursive: true, force: true });
  });

  const write = (auths: object) => writeFileSync(credentials, JSON.stringify({ auths }));
  beforeEach(() => {
    writeFileSync(join(dir, 'requests.log'), '');
    const auth = Buffer.from('ops:s3cret').toString('base64');
    write({ 'tokens.test': { auth }, 'basic.test': { auth } });
  });
  const requests = () => readFileSync(join(dir, 'requests.log'), 'utf8').trim().split('\n');

  describe('as containerd reads them', () => {
    /** Fetches an image as containerd does, with the files that a machine gets. */
    async function fetch(image: string, settings: RegistriesSpec) {
      const spec = makeSpec({ overrides: { registries: settings } });
      const input = nodeInput(spec, spec.machines[0] ?? expect.fail(), makeFacts());
      const files = filesOf(registries, { ...input, registryAccess: await readRegistryAccess(settings) });
      const hosts = join(dir, 'certs.d');
      rmSync(hosts, { recursive: true, force: true });
      for (const { path, content } of files) {
        const place = path.replace('/etc/containerd/certs.d', hosts);
        if (place === path) continue;
        mkdirSync(dirname(place), { recursive: true });
        writeFileSync(place, String(content).replaceAll('/etc/containerd/certs.d', hosts));
      }
      const ctr = (await artifactPath('ctr')) ?? '';
      const args = ['--address', join(dir, 'containerd.sock'), '--namespace', `n${Date.now()}`];
      const argv = [...IN_NAMESPACE.slice(1), ctr, ...args, 'content', 'fetch', '--hosts-dir', hosts, image];
      const { status, stderr } = spawnSync('ip', argv, { encoding: 'utf8' });
      return { status, stderr };
    }
    const caFiles = { 'tokens.test': ca, 'basic.test': ca };

    it.each(['tokens.test', 'basic.test'])('images of ours come from %s, with its login', async (host) => {
      const settings = { default: `${host}/k8s`, credentialsFile: credentials, caFiles };
      expect(await fetch('registry.k8s.io/pause:3.10.2', settings)).toMatchObject({ status: 0 });
      const asked = requests();
      expect(asked[0]).toMatch(new RegExp(`^HEAD ${host}/v2/k8s/pause/manifests/3.10.2 Basic$`));
      expect(asked.filter((line) => !line.includes(` ${host}/`))).toEqual([]);
    });

    it('mirrors are tried in order, then the registry itself', async () => {
      const mirrors = { 'docker.io': ['https://basic.test/v2/none', 'https://tokens.test'] };
      const settings = { mirrors, credentialsFile: credentials, caFiles: { ...caFiles, 'docker.io': ca } };
      expect(await fetch('docker.io/library/nginx:1', settings)).toMatchObject({ status: 0 });
      expect(requests()[0]).toBe('HEAD basic.test/v2/none/library/nginx/manifests/1 Basic');
      expect(requests()).toContain('HEAD tokens.test/v2/library/nginx/manifests/1 Bearer');
      writeFileSync(join(dir, 'requests.log'), '');
      const broken = { ...settings, mirrors: { 'docker.io': ['https://basic.test/v2/none'] } };
      expect(await fetch('docker.io/library/nginx:1', broken)).toMatchObject({ status: 0 });
      expect(requests()).toContain('HEAD registry-1.docker.io/v2/library/nginx/manifests/1 none');
    });
  });

  describe('as quorate pulls through them', () => {
    const file = join(dir, 'cluster.yaml');
    const env = { QUORATE_CACHE_DIR: join(dir, 'cache') };
    const settingsOf = (registry: string) => `
  registries:
    default: ${registry}/k8s
    credentialsFile: ${credentials}
    caFiles: { tokens.test: ${ca}, basic.test: ${ca} }
`;
    const pull = (registry: string, name = 'pause') => {
      const text = readFileSync(CLUSTER_FILE, 'utf8');
      writeFileSync(
        file,
        text.replace(/\nspec:\n/, (head) => head.trimEnd() + settingsOf(registry)),
      );
      return ['artifacts', 'pull', name, '-f', file];
    };
    beforeEach(() => rmSync(env.QUORATE_CACHE_DIR, { recursive: true, force: true }));

    it.each(['tokens.test', 'basic.test'])('images come from %s and from nowhere else', async (host) => {
      await mustRun(pull(host), { under: IN_NAMESPACE, env });
      expect(requests().filter((line) => !line.includes(` ${host}/`))).toEqual([]);
      expect(requests().some((line) => line.includes(`${host}/v2/k8s/pause/blobs/`))).toBe(true);
    });

    it('one that it lacks is an error that says how to copy it', async () => {
      const { stderr, exitCode } = await quorate(pull('basic.test', 'flannel'), { under: IN_NAMESPACE, env });
      expect(exitCode).not.toBe(0);
      expect(stderr).toContain('basic.test/v2/k8s/flannel-io/flannel/manifests/');
      expect(stderr).toMatch(
        /skopeo copy --all docker:\/\/ghcr.io\/(flannel-io\/flannel:\S+) docker:\/\/basic.test\/k8s\/\1/,
      );
    });

    it('without a login, or with a wrong one, it says which registry wants one', async () => {
      write({ 'other.test': { username: 'a', password: 'b' } });
      expect((await quorate(pull('basic.test'), { under: IN_NAMESPACE, env })).stderr).toContain(
        'basic.test requires credentials, and registries.credentialsFile has none for it',
      );
      write({ 'basic.test': { username: 'ops', password: 'wrong-password' } });
      const { stderr } = await quorate(pull('basic.test'), { under: IN_NAMESPACE, env });
      expect(stderr).toContain('basic.test rejected the credentials');
      expect(stderr).not.toContain('wrong-password');
    });
  });
});
