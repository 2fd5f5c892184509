// spec.hostFiles and spec.hostSysctls on a worker of the cluster, and on one that has not joined.
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { expectError } from '../support/checks/errors.ts';
import { lastRun } from '../support/checks/journal.ts';
import { CLUSTER_FILE, type CliResult, mustOnMachine, onCluster, onMachine, quorate } from '../support/cli.ts';
import { clusterFile, type Differences } from '../support/clusters.ts';
import {
  MIRROR_DROP_IN,
  MISSING_RUNTIME_DROP_IN,
  OVERSIZED_RESERVATION,
  UNIT_DROP_IN,
} from '../support/faults/bad-settings.ts';
import { kubectl } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'host-files'));

async function up(...changes: Differences[]): Promise<CliResult> {
  const result = await quorate(['up', '--yes', '-f', clusterFile('host-files', ...changes)]);
  process.stdout.write(`${result.stderr}\nexit code ${result.exitCode} after ${result.durationMs} ms\n`);
  return result;
}

async function expectUp(...changes: Differences[]): Promise<string> {
  const { exitCode, stdout, stderr } = await up(...changes);
  expect(exitCode).toBe(0);
  return stdout + stderr;
}

const on = (machine: string, ...entries: object[]): Differences => ({
  hostFiles: entries.map((entry) => ({ ...entry, machines: [machine] })),
});
const dropInsOn = (machine: string) => mustOnMachine(machine, 'find /etc/containerd -path "*/conf.d/*"');
const statusOf = async (node: string) => (await kubectl(['get', 'node', node, '--no-headers'])).split(/ +/)[1];

beforeAll(() => buildForSuite('host-files', CLUSTER_FILE));

describe('a worker that has not joined', () => {
  const withWorker = (more: object = {}): Differences => ({
    machines: [
      { name: 'cp1', role: 'control-plane', zone: 'a', address: '10.174.0.11', local: {} },
      { name: 'w1', role: 'worker', zone: 'a', address: '10.174.0.21', local: {} },
      { name: 'w2', role: 'worker', zone: 'b', address: '10.174.0.22', local: {}, ...more },
    ],
  });

  it("names a drop-in that breaks containerd's unit", async () => {
    expectError(await up(withWorker(), on('w2', UNIT_DROP_IN)), 'NODE_NOT_GOOD', 7, /w2 fails with \S+limits\.conf/);
  });

  it('can be removed from cluster.yaml', async () => {
    await expectUp();
    expect(await onCluster('machine', 'list')).not.toContain('w2');
  });

  it('names a drop-in that breaks CRI', async () => {
    const result = await up(withWorker(), on('w2', MIRROR_DROP_IN));
    expectError(result, 'NODE_NOT_GOOD', 7, /w2 fails with \S+mirror\.toml/, /config_path/);
  });

  it('says why its kubelet crashes', async () => {
    expectError(await up(withWorker({ kubelet: OVERSIZED_RESERVATION })), 'NODE_NOT_GOOD', 7, /kubelet of w2/);
  });

  it('joins without the mistakes', async () => {
    await expectUp(withWorker());
    expect([await statusOf('w2'), await dropInsOn('w2')]).toEqual(['Ready', '']);
    await expectUp();
  });
});

describe('a worker of the cluster', () => {
  it.each([
    { dropIn: MIRROR_DROP_IN, reason: /config_path/ },
    { dropIn: MISSING_RUNTIME_DROP_IN, reason: /needs \/usr\/bin\/crun/ },
  ])('rolls back $dropIn.path', async ({ dropIn, reason }) => {
    expectError(await up(on('w1', dropIn)), 'ROLLED_BACK', 7, new RegExp(`w1 fails with ${dropIn.path}`), reason);
    expect([await statusOf('w1'), await dropInsOn('w1')]).toEqual(['Ready', '']);
    expect(await mustOnMachine('w1', 'ctr plugins ls')).toMatch(/grpc\.v1 +cri .* ok/);
    await expectUp();
    await onCluster('plan', '--exit-code');
  });

  it('keeps the content of a file secret, and says that a replaced file becomes private', async () => {
    const secret = 'violet-otter';
    const isReadable = async () => (await onMachine('w1', 'runuser -u nobody -- cat /etc/issue')).exitCode === 0;
    const replaced = on('w1', { path: '/etc/issue', content: secret, mode: '0600' });
    clusterFile('host-files', replaced);
    const output = (await onCluster('plan')) + (await expectUp(replaced));
    expect(output).toMatch(/mode changes from 0644 to 0600/);
    expect(output).toMatch(/every user can read \/etc\/issue.*mode: "0644"/s);
    expect([await mustOnMachine('w1', 'cat /etc/issue'), await isReadable()]).toEqual([secret, false]);
    const elsewhere = [
      output,
      JSON.stringify(await lastRun()),
      await kubectl(['get', 'configmaps,events,nodes', '-A', '-o', 'yaml']),
      await mustOnMachine('cp1', 'cat /etc/quorate/cluster.yaml'),
      await mustOnMachine('w1', 'journalctl'),
    ];
    expect(elsewhere.map((text) => text.includes(secret))).not.toContain(true);
    await expectUp(on('w1', { path: '/etc/issue', content: secret, mode: '0644' }));
    expect(await isReadable()).toBe(true);
  });

  it('keeps the mode and the owner of a replaced file, until its entry has named another owner', async () => {
    const entry = { path: '/etc/app.conf', content: 'new' };
    const read = () => mustOnMachine('w1', `stat -c '%a %U:%G' ${entry.path}`);
    await mustOnMachine('w1', `install -m 640 -o daemon -g adm /dev/null ${entry.path}`);
    await expectUp(on('w1', entry));
    expect(await read()).toContain('640 daemon:adm');
    await expectUp(on('w1', { ...entry, owner: 'root:root' }));
    await expectUp(on('w1', { ...entry, content: 'newer' }));
    expect(await read()).toContain('640 root:root');
  });

  it('has its sysctls after a boot, also one that a service overwrites and one of a late interface', async () => {
    const apport = '[Service]\nType=oneshot\nExecStart=/usr/sbin/sysctl net.core.somaxconn=1000\n';
    const files = on(
      'w1',
      { path: '/etc/systemd/system/overwrite.service', mode: '0644', content: apport },
      {
        path: '/etc/systemd/system/multi-user.target.d/own.conf',
        mode: '0644',
        content: '[Unit]\nWants=overwrite.service\n',
      },
    );
    const values = { 'net.core.somaxconn': 8192, 'net.ipv4.conf.flannel/1.arp_announce': 2 };
    await expectUp(files, { hostSysctls: [{ values, machines: ['w1'] }] });
    await onCluster('machine', 'reboot', 'w1', '--yes');
    const read = `sysctl -n ${Object.keys(values).join(' ')}`;
    await until('both keys are set', async () => (await mustOnMachine('w1', read)) === '8192\n2', { everyMs: 2_000 });
    expect(await mustOnMachine('w1', 'journalctl -b -u overwrite')).toContain('somaxconn = 1000');
    await onCluster('plan', '--exit-code');
    await expectUp();
    expect(await mustOnMachine('w1', 'ls /etc/systemd/system')).not.toContain('quorate-host-sysctls');
  });
});
