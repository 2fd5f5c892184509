// A team changes a cluster over SSH only through saved plans. Each job is a runner without state.
// All tests need the first one, and the pipeline and the removal need the worker.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, expect, it } from 'vitest';
import { expectError } from '../support/checks/errors.ts';
import { LAUNCHER, quorate } from '../support/cli.ts';
import { type Differences, fromInit, type Machine } from '../support/clusters.ts';
import { interrupt } from '../support/faults/interrupt.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';

const hosts = useSshHosts('pipe-hosts', '10.93.71', { installedFor: 'pipeline' });
const DIR = mkdtempSync(join(tmpdir(), 'quorate-pipeline-'));
const [FILE, PLAN] = [join(DIR, 'cluster.yaml'), join(DIR, 'plan.json')];
afterAll(() => rmSync(DIR, { recursive: true, force: true }));

const newRunner = () => ({ QUORATE_STATE_DIR: mkdtempSync(join(DIR, 'state-')) });
const write = (...changes: Differences[]) => writeFileSync(FILE, hosts.clusterYaml('pipeline', ...changes));
const ALONE = { machines: ({ role }: Machine) => (role === 'worker' ? undefined : {}) };
const inRack = (rack: string) => ({ machines: ({ role }: Machine) => (role === 'worker' ? { labels: { rack } } : {}) });
let machines: Differences = ALONE;
const DNS = {
  hosts: { 'db.corp.test': ['192.0.2.10'] },
  extraPlugins: 'rewrite name exact api.corp.test kubernetes.default.svc.cluster.local',
  extraServers: 'lab.test:53 {\n  template IN A {\n    answer "{{ .Name }} 60 IN A 192.0.2.20"\n  }\n}\n',
};

async function run(...args: readonly string[]) {
  const result = await quorate([...args, '-f', FILE], { env: newRunner() });
  const { exitCode, stdout, stderr, durationMs } = result;
  process.stdout.write(`$ quorate ${args.join(' ')}\n${stderr}\n${stdout}\nexit ${exitCode} after ${durationMs} ms\n`);
  return result;
}

async function must(...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await run(...args);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

async function planAndApply(...changes: Differences[]): Promise<string> {
  write(...changes);
  const shown = await must('plan', '--out', PLAN);
  await must('up', '--plan', PLAN);
  return shown;
}

async function kubectl(line: string): Promise<string> {
  const argv = ['kubectl', '--kubeconfig', '/etc/kubernetes/admin.conf', ...line.split(' ')];
  return (await hosts.exec('cp1', argv, { timeoutMs: DEADLINE_MS })).stdout;
}

/** Through the Service kube-dns, from each node. */
async function expectNames(): Promise<void> {
  const addressOf = (service: string) => kubectl(`get service ${service} -o jsonpath={.spec.clusterIP}`);
  const [server, api] = [await addressOf('kube-dns -n kube-system'), await addressOf('kubernetes')];
  const names = ['db.corp.test.', 'api.corp.test.', 'any.lab.test.', 'kubernetes.default.svc.cluster.local.'];
  const nodes = (await kubectl('get nodes -o jsonpath={.items[*].metadata.name}')).split(' ');
  const script = `echo nameserver $0 > /run/resolver; mount --bind /run/resolver /etc/resolv.conf
    for name; do getent ahostsv4 $name | head -n 1 | cut -d ' ' -f 1; done`;
  for (const node of nodes) {
    const { stdout } = await hosts.inside(node, 'unshare', '-m', 'sh', '-c', script, server, ...names);
    expect(stdout.trim().split('\n')).toEqual(['192.0.2.10', api, '192.0.2.20', api]);
  }
}

it('builds a cluster from a saved plan', async () => {
  await planAndApply(ALONE);
});

it('joins a worker from a saved plan, and continues with it after a kill', async () => {
  write();
  await must('plan', '--out', PLAN);
  const place = { phase: 'prepare-machines', steps: 1 };
  const { signal, output } = await interrupt(['up', '--plan', PLAN, '-f', FILE], place, 'SIGKILL', newRunner());
  expect(signal, output).toBe('SIGKILL');
  await must('up', '--plan', PLAN);
  expect(await kubectl('get node w1')).toContain(' Ready ');
});

it("runs the pipeline of the team's guide, and refuses its plan after somebody else's change", async () => {
  const scripts = [...readFileSync('docs/guides/teams.md', 'utf8').matchAll(/```sh\n(#!\/bin\/sh[\s\S]*?)```/g)];
  const [review = '', apply = ''] = scripts.map(([, script]) => script);
  const job = async (script: string) => {
    const env = { ...newRunner(), NO_COLOR: '1', PATH: `${dirname(LAUNCHER)}:${process.env.PATH}` };
    const { exitCode, all } = await execa('sh', ['-c', script], { cwd: DIR, env, all: true, reject: false });
    process.stdout.write(`${all}\nexit ${exitCode}\n`);
    return [exitCode, all];
  };
  const rack = () => kubectl('get node w1 -o jsonpath={.metadata.labels.rack}');
  machines = inRack('a');
  write(machines);
  expect(await job(review)).toEqual([0, expect.stringContaining('label and taint the node')]);
  await kubectl('label node w1 rack=b');
  expect(await job(apply)).toEqual([3, expect.stringContaining('w1: label rack has changed since the plan')]);
  expect(await rack()).toBe('b');
  await job(review);
  expect([(await job(apply))[0], await rack()]).toEqual([0, 'a']);
});

it('resolves static names and serves own configuration, also after a second up', async () => {
  expect(await planAndApply(machines, { dns: DNS })).toContain('+        192.0.2.10 db.corp.test');
  await expectNames();
  expect(await must('up', '--yes')).toContain('nothing to do');
  await expectNames();
});

it.each([
  ['cannot load', { extraPlugins: 'rewirte name a.test b.test' }, /Unknown directive 'rewirte'/],
  ['hides Services', { extraServers: 'cluster.local:53 {\n  whoami\n}' }, /does not resolve kubernetes\.default/],
])('keeps DNS working with a configuration that %s', async (_what, mistake, cause) => {
  const state = () =>
    kubectl('-n kube-system get configmap/coredns deployment/coredns -o jsonpath={..data}{..generation}');
  const before = await state();
  write(machines, { dns: { ...DNS, ...mistake } });
  expectError(await run('up', '--yes'), 'CONFIG_REJECTED', 5, cause);
  expect(await state()).toBe(before);
  await expectNames();
  await until('the trial pod is gone', async () => (await kubectl('get pods -A -l quorate/dns-trial -o name')) === '');
});

it('reports edits of built-in objects as drift, but not a restart', async () => {
  await planAndApply(machines, { dns: DNS });
  await kubectl('-n kube-system rollout restart deployment/metrics-server');
  await must('plan', '--exit-code');
  await kubectl('-n kube-system patch configmap coredns -p {"data":{"Corefile":".:53{\\n}"}}');
  await kubectl('-n kube-system set env deployment/metrics-server EXTRA=1');
  const { exitCode, stdout } = await run('plan', '--exit-code', '-o', 'json');
  expect([exitCode, JSON.parse(stdout)]).toMatchObject([13, { changes: 0, drift: 2 }]);
  const restore = ['--restore-objects', '--remove-added-fields'];
  await must('up', '--dry-run', '--out', PLAN, ...restore);
  await must('up', '--plan', PLAN, ...restore);
  await must('plan', '--exit-code');
});

it('removes the worker from a saved plan', async () => {
  await planAndApply(ALONE, { dns: DNS });
  expect(await kubectl('get nodes -o name')).not.toContain('w1');
});

it('does not plan a local cluster as new when this host runs it', async () => {
  writeFileSync(FILE, fromInit({ name: 'pipe-hosts', subnet: '10.93.71.0/24', controlPlanes: 1, workers: 1 }));
  expectError(await run('plan', '--exit-code'), 'NETWORK_CLASH', 3, /pipe-hosts exists on this host/);
});
