// The operator's side without Linux's /proc and GNU's tools, as on macOS: only BusyBox, Node.js, ssh and age.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RehearsalReport } from '../../src/backup/rehearse.ts';
import { KUBELET_CONFIG_PATH } from '../../src/node/kubelet/kubelet.ts';
import { REHEARSAL_DIR } from '../../src/node/paths.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { mustRun, quorate, start } from '../support/cli.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { until } from '../support/wait.ts';

const { inside, clusterYaml } = useSshHosts('port-hosts', '10.161.0');
const DIR = mkdtempSync(join(tmpdir(), 'quorate-portable-'));
const FILE = join(DIR, 'cluster.yaml');
const env = { QUORATE_STATE_DIR: join(DIR, 'state') };
const under = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs none /proc && PATH=$0 exec "$@"', join(DIR, 'bin')];
const run = async (...args: readonly string[]) => (await mustRun(['-f', FILE, ...args], { under, env })).stdout;
const rehearsalTraces = async () =>
  (await inside('cp1', 'sh', '-c', `ls -d ${REHEARSAL_DIR}; pgrep -l ^copy-; true`)).stdout;

beforeAll(async () => {
  const tools = 'mkdir bin && busybox --install -s bin && ln -sf "$0" "$(command -v ssh)" "$(command -v age)" bin/';
  await execa('sh', ['-c', tools, process.execPath], { cwd: DIR });
  writeFileSync(FILE, clusterYaml('portable'));
  for (const { name, address6 } of (await loadSpec(FILE)).spec.machines) {
    // Hosts often have further addresses.
    for (const address of [`${address6}a`, address6, `${address6}b`])
      await inside(name, 'ip', 'address', 'add', `${address}/64`, 'dev', 'host0', 'nodad');
  }
  await mustRun(['artifacts', 'pull', '-f', FILE]);
});
afterAll(() => rmSync(DIR, { recursive: true, force: true }));

it('refuses a RHEL host by name', async () => {
  const rocky = 'printf "ID=rocky\\nVERSION_ID=9.6\\nPRETTY_NAME=Rocky\\n" > /etc/os-release';
  await inside('w1', 'sh', '-c', `mv /etc/os-release /root/; ${rocky}`);
  const { stderr } = await quorate(['up', '--yes', '-f', FILE], { under, env });
  await inside('w1', 'mv', '/root/os-release', '/etc/');
  expect(stderr).toContain('w1 runs Rocky, and quorate installs and upgrades packages only on Debian and Ubuntu');
});

it('builds a dual-stack cluster over SSH, and inspects it', async () => {
  expect(await run('up', '--yes')).toContain('is up and healthy');
  expect(await run('status')).toMatch(/cp1 +leader/);
  expect(await run('doctor')).not.toContain('/proc');
  expect((await inside('w1', 'ip', 'route', 'get', 'fd43::1')).stdout).toContain('flannel-v6.1');
});

it('backs it up, and rehearses on the control plane', async () => {
  await run('kubectl', 'create', 'secret', 'generic', 'kept', '--from-literal=word=plain');
  await run('backup', 'save');
  const report = JSON.parse(await run('backup', 'rehearse', '-o', 'json')) as RehearsalReport;
  expect(report).toMatchObject({ outcome: 'ok', ranOn: 'cp1' });
  expect(report.conditions.at(-1)).toMatchObject({ id: 'secrets', state: 'ok' });
  await until('the rehearsal has left nothing', async () => (await rehearsalTraces()) === '');
});

it("refuses a rehearsal that would cross the kubelet's own eviction threshold", async () => {
  await inside('cp1', 'sed', '-i.kept', 's/nodefs.available: .*/nodefs.available: 99.9%/', KUBELET_CONFIG_PATH);
  const { stderr } = await quorate(['backup', 'rehearse', '-f', FILE], { under, env });
  await inside('cp1', 'mv', `${KUBELET_CONFIG_PATH}.kept`, KUBELET_CONFIG_PATH);
  expect(stderr).toMatch(/needs \d+ MiB more free space, or the kubelet would evict pods/);
});

it('leaves no backup on a worker, nor on a control plane after a kill', async () => {
  const rehearse = ['backup', 'rehearse', '-f', FILE, '--on'];
  expect((await quorate([...rehearse, 'w1'], { env })).stderr).toContain('w1 is not a control plane');
  const killed = start([...rehearse, 'cp1'], env);
  await until(
    'its etcd runs',
    async () => killed.nodeChildProcess.exitCode ?? /copy-etcd$/m.exec(await rehearsalTraces())?.[0],
  );
  killed.kill('SIGKILL');
  expect((await killed).signal).toBe('SIGKILL');
  await until('the rehearsal has left nothing', async () => (await rehearsalTraces()) === '');
});

it('restores it', async () => {
  await run('kubectl', 'delete', 'secret', 'kept');
  await run('restore', 'latest', '--confirm', 'portable');
  expect(atob(await run('kubectl', 'get', 'secret', 'kept', '-o', 'jsonpath={.data.word}'))).toBe('plain');
});

it('removes it, with its IPv6 rules and forwarding', async () => {
  await run('down', '--yes');
  const left =
    'nft list tables | grep -E "quorate|kube-proxy"; ls /sys/class/net | grep flannel; sysctl -n net.ipv6.conf.all.forwarding';
  expect((await inside('w1', 'sh', '-c', left)).stdout).toBe('0\n');
});
