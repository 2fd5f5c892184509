// A cluster on hosts that are reached over SSH.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DrillReport } from '../../src/drills/judging/report-model.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { expectHealthy, untilStatus } from '../support/health.ts';
import { useSshHosts } from '../support/ssh-hosts.ts';
import { until } from '../support/wait.ts';

const { inside, asFirmware, clusterFile: fileOfHosts } = useSshHosts('e2e-hosts', '10.93.0');
let directory = '';
let file = '';

const clusterFile = (labels: object) => fileOfHosts('e2e-ssh', { controlPlane: { labels } });

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-ssh-'));
  file = join(directory, 'cluster.yaml');
  await writeFile(file, clusterFile({}));
});
afterAll(() => rm(directory, { recursive: true, force: true }));

const onHosts = (...args: readonly string[]) => quorate([...args, '-f', file]);

describe('hosts over SSH', () => {
  it('become a healthy cluster with one command; a second one finds nothing to do', async () => {
    await mustRun(['up', '--yes', '-f', file]);
    expect((await mustRun(['up', '--yes', '-f', file])).stdout).toContain('nothing to do');
    await expectHealthy(file);
    await untilStatus({ quorum: { voters: 1 }, machines: [{ name: 'cp1' }, { name: 'w1' }] }, file);
  });

  it('run flannel without iptables, which a node that joined by hand may lack', async () => {
    const kubectl = async (...args: readonly string[]) =>
      (await mustRun(['-f', file, 'kubectl', '--namespace=kube-flannel', ...args])).stdout;
    await inside('w1', 'mv', '/usr/sbin/iptables', '/usr/sbin/ip6tables', '/root/');
    try {
      await inside('w1', 'rm', '/run/flannel/subnet.env');
      await kubectl('delete', 'pod', '--field-selector=spec.nodeName=w1');
      const lease = await until('flanneld has a lease', () => inside('w1', 'cat', '/run/flannel/subnet.env'));
      expect(lease.stdout).toContain('FLANNEL_SUBNET=');
    } finally {
      await inside('w1', 'mv', '/root/iptables', '/root/ip6tables', '/usr/sbin/');
    }
    await expectHealthy(file);
  });

  it('are operated over SSH alone while port 6443 is closed to this host', async () => {
    const rule = 'type filter hook input priority -10; ip saddr 10.93.0.1 tcp dport 6443 drop;';
    await inside('cp1', 'nft', `table inet outside { chain input { ${rule} }; }`);
    try {
      await expectHealthy(file);
      const nodes = await mustRun(['-f', file, 'kubectl', 'get', 'nodes', '-o', 'name']);
      expect(nodes.stdout.trim().split('\n')).toEqual(['node/cp1', 'node/w1']);
      expect((await mustRun(['up', '--yes', '-f', file])).stdout).toContain('nothing to do');
      const drill = await onHosts('drill', 'run', 'api-server-kill', '--beyond-tolerance', '--yes');
      expect(drill.stderr).toContain('only over SSH');
    } finally {
      await inside('cp1', 'nft', 'delete', 'table', 'inet', 'outside');
    }
  });

  it('lose their power in a drill: silent first, then restarted by force', async () => {
    await inside('w1', 'systemctl', 'enable', 'ssh.service');
    const before = (await inside('w1', 'cat', '/proc/1/stat')).stdout;
    const drill = onHosts('drill', 'run', 'workers-all-power-off', '--beyond-tolerance', '--yes', '-o', 'json');
    await asFirmware(drill);
    const { stdout, stderr } = await drill;
    const [run] = (JSON.parse(stdout || expect.fail(stderr)) as DrillReport).scenarios;
    // Its limits are for hosts that share no cores; that the workload was away is what silence alone can bring about.
    expect(run?.runs.flatMap(({ error }) => error ?? [])).toEqual([]);
    expect(run?.checks.filter(({ verdict }) => verdict === 'fail')).toEqual([]);
    expect(run?.spreads.find(({ expectation }) => expectation.metric.name === 'acknowledged')?.max).toBe(0);
    expect((await inside('w1', 'cat', '/proc/1/stat')).stdout).not.toBe(before);
    expect(await onHosts('drill', 'heal')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/no drill faults/),
    });
    await expectHealthy(file);
  });

  it('are changed as far as they answer: one that does not is named, and the exit code is its own', async () => {
    await inside('w1', 'systemctl', 'stop', 'ssh.service', 'ssh.socket');
    await inside('w1', 'pkill', '-x', 'sshd').catch(() => {});
    await writeFile(file, clusterFile({ rack: 'r7' }));
    const run = await onHosts('apply', '--yes');
    expect(run.exitCode, run.stderr).toBe(12);
    expect(run.stdout).toContain('w1 was skipped');
    const node = await mustRun(['-f', file, 'kubectl', 'get', 'node', 'cp1', '-o', 'jsonpath={.metadata.labels.rack}']);
    expect(node.stdout).toBe('r7');
    await inside('w1', 'systemctl', 'start', 'ssh.service');
    expect((await onHosts('apply', '--yes')).exitCode).toBe(0);
  });

  it('keep an operator on another host away while one is at work', async () => {
    const holder = {
      id: 'somebody',
      who: 'eve@elsewhere',
      verb: 'up',
      process: { pid: 1, startTicks: '1', bootId: 'another-host' },
    };
    const lock = `somebody\n${JSON.stringify(holder)}\n`;
    await inside('cp1', 'sh', '-c', 'mkdir -p /run/quorate && printf %s "$1" > /run/quorate/operator.lock', 'sh', lock);
    // As fresh as a heartbeat for as long as the command takes to look at it.
    await inside('cp1', 'touch', '-d', '10 minutes', '/run/quorate/operator.lock');
    await writeFile(file, clusterFile({ rack: 'r8' }));
    const run = await onHosts('apply', '--yes');
    expect(run.exitCode).toBe(3);
    expect(run.stderr).toContain('eve@elsewhere is running quorate up');
    // Without a heartbeat for longer than any operator that is alive.
    await inside('cp1', 'touch', '-d', '2 minutes ago', '/run/quorate/operator.lock');
    expect((await onHosts('apply', '--yes')).exitCode).toBe(0);
  });

  it('are left as they were found by down', async () => {
    const down = await mustRun(['down', '--yes', '-f', file]);
    expect(down.stdout).toContain(': cp1, w1');
    for (const name of ['cp1', 'w1']) {
      const left = await inside(
        name,
        'sh',
        '-c',
        'ls -d /etc/kubernetes /etc/quorate /usr/local/bin/kubelet /var/lib/etcd/member /var/lib/kubelet/config.yaml 2>/dev/null; pgrep -l "kube|etcd|containerd|haproxy|keepalived"; nft list tables; exit 0',
      );
      expect(left.stdout.trim()).toBe('');
    }
    expect(await readFile(file, 'utf8')).toContain('e2e-ssh');
  });
});
