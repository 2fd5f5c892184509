// The CLI as it is shipped: packed by npm, and run outside the checkout.
import { spawn } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { kubeconfigOf } from '../../../src/cluster/kube/credentials.ts';
import { silentContext } from '../../../src/core/context.ts';
import { startProxy } from '../../helpers/api/api-proxy.ts';
import { startApi } from '../../helpers/api/kube-server.ts';
import { page, shellLines } from '../../helpers/manual/pages.ts';
import { missingFromManual } from '../../helpers/manual/shipped-manual.ts';
import { useFileDirectory } from '../../helpers/system/directory.ts';

const dir = useFileDirectory();
const launcher = join(dir, 'package', 'quorate');
const bundle = join(dir, 'package', 'dist', 'package', 'quorate.js');
const env = { LANG: 'C.UTF-8', QUORATE_STATE_DIR: join(dir, 'state'), QUORATE_CACHE_DIR: join(dir, 'cache') };

/** A repeated misspelling counts twice: ten mistakes in all. */
const TEN_MISTAKES = `apiVersion: quorate/v1
kind: Klaster
metadata:
  name: My_Cluster
spec:
  kubernetesVersion: v1.2.3
  controlPlaneEndpoint: 10.87.0.300:6443
  networking:
    podSubnet: 10.42.0.0/33
    cni: calico
  failover: quick
  machines:
    - { name: cp1, role: master, local: {} }
    - { name: cp1, role: control-plane, address: 10.87.0.11, local: {} }
    - { name: w1, role: worker, adress: 10.87.0.21, local: {} }
`;

/**
 * Hosts behind an ssh that is no more than its end: as the real one, it ends with 255 when the terminal's Ctrl-C
 * reaches it.
 */
const SSH_HOSTS = `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: hosts }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: 192.0.2.10:6443
  machines:
    - { name: cp1, role: control-plane, ssh: { host: 192.0.2.11 } }
`;
const FAKE_SSH = `#!/bin/bash
printf '\\001quorate: start\\001'
line=$*
case $(base64 -d <<< "\${line##* }" 2>/dev/null) in
  *journalctl*--follow*) trap 'exit 255' INT TERM; echo 'kubelet: one'; while :; do sleep 0.1; done ;;
  *journalctl*) printf 'kubelet: one\\nkubelet: two\\n' ;;
esac
`;

const quorate = (...argv: string[]) => execa(launcher, argv, { reject: false, env, cwd: dir });
/** What npm says of the package: its size in bytes, and its files. */
let packed: { size: number; filename: string; files: { path: string }[] };

beforeAll(async () => {
  const { stdout } = await execa('npm', ['pack', '--json', '--no-update-notifier', '--pack-destination', dir]);
  packed = JSON.parse(stdout)[0];
  await execa('tar', ['-xzf', packed.filename], { cwd: dir });
}, 600_000);

describe('the npm package', () => {
  it('has the program, the docs, the schema and the licences, and nothing else', () => {
    const others = packed.files
      .map(({ path }) => path)
      .filter((path) => !/^dist\/package\/[^/]+\.js(\.map)?$|^docs\/.+\.(md|png|svg)$|^deploy\/aws\//.test(path));
    expect(others.sort()).toEqual([
      'CHANGELOG.md',
      'CONTRIBUTING.md',
      'LICENSE',
      'README.md',
      'SECURITY.md',
      'dist/package/THIRD-PARTY-LICENSES.txt',
      'dist/package/dashboard/app.css',
      'dist/package/dashboard/app.js',
      'dist/package/dashboard/index.html',
      'dist/package/package.json',
      'package.json',
      'quorate',
      'schema/cluster.schema.json',
    ]);
  });

  it('has all that its manual and its messages refer to', () => {
    expect(missingFromManual(join(dir, 'package'))).toEqual([]);
  });

  it('has the whole module for AWS, which the guide copies', async () => {
    const [copy = ''] = shellLines(page('docs/guides/aws.md'));
    mkdirSync(join(dir, 'links'));
    symlinkSync(launcher, join(dir, 'links/quorate'));
    await execa('sh', ['-c', copy], { cwd: dir, env: { PATH: `${join(dir, 'links')}:${process.env.PATH}` } });
    const copied = await execa('find', ['aws', '-type', 'f'], { cwd: dir, lines: true });
    const tracked = await execa('git', ['ls-files', 'aws', ':!*.gitignore'], { cwd: 'deploy', lines: true });
    expect(copied.stdout.sort()).toEqual(tracked.stdout.sort());
  });

  it('is small, and installs nothing else', () => {
    // The manual's pictures are 1.2 MB of it.
    expect(packed.size).toBeLessThan(6_000_000);
    const manifest = JSON.parse(readFileSync(join(dir, 'package', 'package.json'), 'utf8'));
    expect(manifest).not.toHaveProperty('dependencies');
  });

  it('holds no source text', () => {
    const maps = packed.files.filter(({ path }) => path.endsWith('.map'));
    expect(maps).toHaveLength(1);
    for (const { path } of maps)
      expect(JSON.parse(readFileSync(join(dir, 'package', path), 'utf8'))).not.toHaveProperty('sourcesContent');
  });

  it('has the licence of every package that it holds code of', () => {
    const texts = readFileSync(join(dir, 'package', 'dist', 'package', 'THIRD-PARTY-LICENSES.txt'), 'utf8');
    for (const name of ['commander', 'zod', 'preact', 'uplot'])
      expect(texts).toMatch(new RegExp(`^${name} [0-9.]+ \\(.+\\)\n=+\n\n.*[Ll]icense`, 'm'));
  });

  it("holds neither node-fetch, nor a second YAML parser, nor the Kubernetes library's generated code", () => {
    const read = (path: string) => readFileSync(join(dir, 'package', path), 'utf8');
    expect(read('dist/package/THIRD-PARTY-LICENSES.txt').match(/^(node-fetch|js-yaml) \d.*/gm)).toBeNull();
    const code = packed.files.map(({ path }) => path).filter((path) => path.endsWith('.js'));
    expect(code.filter((path) => /attributeTypeMap|["'](node:)?punycode["']/.test(read(path)))).toEqual([]);
  });

  it('says what to do when npm did not build the program', async () => {
    const unbuilt = join(dir, 'unbuilt');
    mkdirSync(unbuilt);
    copyFileSync(launcher, join(unbuilt, 'quorate'));
    const { exitCode, stderr } = await execa(join(unbuilt, 'quorate'), ['up'], { reject: false });
    expect([exitCode, stderr]).toEqual([3, expect.stringContaining('--ignore-scripts=false')]);
  });
});

describe('the bundled CLI', () => {
  it('prints its version and the commit that it was built from', async () => {
    const { exitCode, stdout } = await quorate('version', '-o', 'json');
    const { stdout: head } = await execa('git', ['rev-parse', 'HEAD']);
    expect(exitCode).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({
      kind: 'Version',
      node: process.version,
      commit: expect.stringMatching(new RegExp(`^${head.slice(0, 12)}(-dirty)?$`)),
    });
  });

  it('writes a cluster file that it then finds valid, and does not overwrite it', async () => {
    expect(await quorate('init', '--subnet', '10.99.0.0/24')).toMatchObject({ exitCode: 0 });
    expect((await quorate('validate')).stdout).toMatch(/^✓ cluster\.yaml is valid: cluster demo/);
    const { stdout } = await quorate('validate', '-f', 'cluster.yaml');
    expect(stdout).toContain('etcd quorum 2 of 3; 1 may fail');
    expect(stdout).toContain('flannel does not enforce NetworkPolicies: docs/guides/network-policies.md');
    expect(await quorate('init')).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('FILE_EXISTS') });
    expect(await quorate('init', '--force')).toMatchObject({ exitCode: 0 });
  });

  it('writes no path or account of this computer into a cluster file', async () => {
    const { stdout } = await quorate('init', '--driver', 'ssh', '-f', '-');
    expect(stdout).toContain('ssh: { host: 192.0.2.11 }');
    expect(stdout).not.toContain(dir);
  });

  it('prints control characters in an error as text, between its own colours', async () => {
    const options = { cwd: dir, env: { ...env, FORCE_COLOR: '1' }, extendEnv: false, reject: false };
    const { stderr } = await execa(process.execPath, [bundle, 'assess', '--from', 'a\u001b[31m\u202e'], options);
    expect(stderr).toContain('\u001b[31merror:\u001b[39m cannot read a\\u001b[31m\\u202e');
  });

  it('prints a report that is longer than a pipe to its end', async () => {
    const fields = Array.from({ length: 600 }, (_, index) => `  unknown${index}: 1\n`);
    writeFileSync(join(dir, 'long.yaml'), TEN_MISTAKES + fields.join(''));
    const slowly = '"$0" "$1" validate long.yaml 2>&1 | { read -r _; sleep 1; tail -n 1; }';
    const { stdout } = await execa('sh', ['-c', slowly, process.execPath, bundle], { cwd: dir, env });
    expect(stdout).toContain('code: SPEC_INVALID');
  });

  it('reports all of ten mistakes in a file at once', async () => {
    writeFileSync(join(dir, 'ten.yaml'), TEN_MISTAKES);
    const { exitCode, stdout, stderr } = await quorate('validate', 'ten.yaml');
    expect([exitCode, stdout]).toEqual([2, '']);
    expect(stderr.match(/^ {2}ten\.yaml:\d+:\d+: /gm)?.length).toBeGreaterThanOrEqual(10);
    await expect(stderr).toMatchFileSnapshot('../../golden/cli/ten-mistakes.txt');
  });

  it('gives the same mistakes as data with -o json', async () => {
    const { exitCode, stdout, stderr } = await quorate('validate', 'ten.yaml', '-o', 'json');
    expect([exitCode, stderr]).toEqual([2, '']);
    const { error } = JSON.parse(stdout);
    expect(error).toMatchObject({ code: 'SPEC_INVALID', family: 'config', exitCode: 2 });
    expect(error.data.problems.length).toBeGreaterThanOrEqual(10);
  });

  it('exits quietly when its output pipe closes', async () => {
    const child = spawn('sh', ['-c', '"$0" --help | head -1', launcher], { env: { ...process.env, ...env } });
    const stderr: string[] = [];
    child.stderr.on('data', (chunk) => stderr.push(String(chunk)));
    await new Promise((resolve) => child.once('close', resolve));
    expect(stderr.join('')).toBe('');
  });

  it('stops gracefully on Ctrl-C, with the exit code of an interrupted program', async () => {
    const running = execa(launcher, ['doctor', '--debug'], { reject: false, env, cwd: dir });
    // After the first logged command, doctor is running and has yet to measure the disk.
    running.stderr.once('data', () => running.kill('SIGINT'));
    const { exitCode, stderr } = await running;
    expect(exitCode).toBe(130);
    expect(stderr).toContain('stopping ... (again to force)');
    expect(stderr).toContain('code: ABORTED (exit 130)');
  });

  it('shows the journal of a host over SSH, and follows it until Ctrl-C, which is no failure', async () => {
    mkdirSync(join(dir, 'bin'));
    writeFileSync(join(dir, 'bin', 'ssh'), FAKE_SSH, { mode: 0o755 });
    writeFileSync(join(dir, 'hosts.yaml'), SSH_HOSTS);
    const onHosts = { ...env, PATH: `${join(dir, 'bin')}:${process.env.PATH}`, QUORATE_RUNTIME_DIR: join(dir, 'run') };
    const options = { reject: false, env: onHosts, cwd: dir } as const;
    const argv = ['machine', 'logs', 'cp1', '-f', 'hosts.yaml'];
    expect(await execa(launcher, argv, options)).toMatchObject({ exitCode: 0, stdout: 'kubelet: one\nkubelet: two' });
    const running = execa(launcher, [...argv, '--follow'], { ...options, detached: true });
    // As a terminal does it: to the whole process group.
    running.stdout.once('data', () => process.kill(-(running.pid ?? 0), 'SIGINT'));
    expect(await running).toMatchObject({ exitCode: 130, stdout: 'kubelet: one', stderr: '' });
  });

  it('reaches an API server, also through a proxy, without a deprecation warning', async () => {
    const api = await startApi(silentContext(), () => ({ body: { items: [] } }));
    onTestFinished(api.close);
    const { server } = api.kube;
    const proxy = await startProxy('socks5', server);
    for (const target of [{ server }, { server, proxy: proxy.url }]) {
      writeFileSync(join(dir, 'kubeconfig'), kubeconfigOf(target));
      // Node.js then prints the warnings of later versions.
      const options = { reject: false, env: { ...env, NODE_PENDING_DEPRECATION: '1' }, cwd: dir };
      const { stdout, stderr } = await execa(launcher, ['assess', '--kubeconfig', 'kubeconfig', '-o', 'json'], options);
      expect(stderr).not.toContain('Warning');
      expect(JSON.parse(stdout)).not.toHaveProperty('error');
    }
    expect(proxy.targets).not.toEqual([]);
  });

  it('keeps its compiled code for this user alone, and runs without it', async () => {
    const cache = join(dir, 'code-cache');
    const version = (directory = cache) => execa(launcher, ['--version'], { env: { QUORATE_CACHE_DIR: directory } });
    const { stdout } = await version();
    const path = join(cache, 'code', readdirSync(join(cache, 'code')).join());
    const { ino, mode } = statSync(path);
    await version();
    expect([mode & 0o777, statSync(path).ino]).toEqual([0o600, ino]);
    for (const spoil of [() => chmodSync(path, 0o666), () => truncateSync(path, 1000)]) {
      spoil();
      expect(await version()).toMatchObject({ stdout, stderr: '' });
      expect([statSync(path).mode & 0o777, statSync(path).size > 1000]).toEqual([0o600, true]);
    }
    expect(await version('/dev/null/none')).toMatchObject({ stdout, stderr: '' });
  });

  it('deletes old compiled code, and no file of the user', async () => {
    const code = join(dir, 'home/code');
    mkdirSync(code, { recursive: true });
    const numbers = Array.from({ length: 30 }, (_, at) => at);
    for (const at of numbers)
      for (const name of [`notes-${at}`, `${at}-9-1.5-v26.0.0-3-status`]) writeFileSync(join(code, name), '');
    await execa(launcher, ['--version'], { env: { QUORATE_CACHE_DIR: join(dir, 'home') } });
    const left = readdirSync(code);
    expect([left.filter((name) => name.startsWith('notes')).length, left.length]).toEqual([30, 54]);
  });

  it('names its source files in the stacks of --debug', async () => {
    expect((await quorate('validate', 'missing.yaml', '--debug')).stderr).toMatch(/src\/spec\/load\.ts:\d+/);
  });

  it('loads heavy modules only when they are needed', async () => {
    const script = `const before = process.memoryUsage().rss; process.argv = ['node', 'quorate', 'version'];
      process.on('exit', () => { process.stderr.write(String(Math.round((process.memoryUsage().rss - before) / 1e6))); });
      await import(${JSON.stringify(bundle)});`;
    const growth = async () => (await execa('node', ['--input-type=module', '-e', script], { env })).stderr;
    // The first run compiles the whole script.
    await growth();
    expect(Number(await growth())).toBeLessThan(40);
  });
});
