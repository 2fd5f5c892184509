// Status, health, recovery advice, etcd's commands and drills on adopted clusters, and restores of other layouts.
import { describe, expect, it } from 'vitest';
import type { EtcdReport } from '../../src/cluster/status/etcd-status.ts';
import { quorate } from '../support/cli.ts';
import { expectChecksPassed } from '../support/faults/drill-report.ts';
import { holdBackup, missBackup, untilBackupEnds } from '../support/faults/missed-backup.ts';
import { until } from '../support/wait.ts';
import { filesOf, json, NAME, replaceDisks, save } from './support/backups.ts';
import { type Cluster, useShape } from './support/owned-cluster.ts';

const PREFIX = '10.151.0';

function isAdoptedAndHealthy(cluster: Cluster): void {
  it('is adopted without a restart, and is healthy', async () => {
    const before = await cluster.processes();
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    await cluster.run('health', '--wait', '90s');
    expect(await cluster.run('diagnose')).toMatch(/needs no recovery|passes its checks/);
    expect(await cluster.run('status')).not.toMatch(/quorum lost|not installed|To fix/);
    expect(await cluster.processes()).toEqual(before);
  });
}

describe("B: three control planes behind the owner's load balancer", () => {
  const cluster = useShape('B', NAME, PREFIX);
  const onFirst = (command: string) => cluster.hosts.run('cp1', command);

  isAdoptedAndHealthy(cluster);

  it('is operated while its first control plane is off', async () => {
    await missBackup(onFirst);
    await cluster.hosts.kill('cp1');
    await cluster.hosts.run('cp2', 'until KUBECONFIG=/etc/kubernetes/admin.conf kubectl get ns; do sleep 1; done');
    expect(await cluster.run('status')).toMatch(/2 of 3 voters up[\s\S]*cp2 .* Ready/);
    expect(await cluster.run('node', 'list')).toContain('cp3');
    expect(await cluster.run('kubeconfig')).toContain(`${PREFIX}.10:8443`);
    // While its Node is Ready, the machine counts as only unreachable from here.
    const isDown = async () => (await cluster.attempt('diagnose')).stdout.includes('control plane cp1 is down');
    await until('diagnose says that cp1 is down', isDown, { everyMs: 5_000 });
  });

  it('is healthy once that machine is back, which makes the backup that it missed', async () => {
    const sinceMs = Date.now();
    await cluster.hosts.start('cp1');
    expect(await untilBackupEnds(onFirst, sinceMs - 1_000)).toMatchObject({ outcome: 'ok' });
    await cluster.run('health', '--wait', '3m');
  });

  it('is watched', async () => {
    const { stdout } = await quorate(['status', '--watch', '-f', cluster.file], {
      // A slow host may delay the samples, but not turn them into failures.
      env: { ...cluster.env, QUORATE_TIME_FACTOR: '5' },
      under: ['timeout', '30'],
    });
    expect(stdout).toContain('survives 1 more failure');
    expect(stdout.split('\n\n').filter((frame) => /quorum lost|survives no failure/.test(frame))).toEqual([]);
  });

  it('lets etcd be maintained', async () => {
    const json = async (...args: readonly string[]) => JSON.parse(await cluster.run('etcd', ...args, '-o', 'json'));
    const leader = async () => (await json('status')).members.find(({ role }: { role: string }) => role === 'leader');
    const before = await leader();
    await cluster.run('etcd', 'move-leader');
    expect((await leader()).name).not.toBe(before.name);
    const old =
      'kubectl --kubeconfig /etc/kubernetes/admin.conf get --raw "$0?resourceVersion=2&resourceVersionMatch=Exact"';
    await cluster.run('etcd', 'compact', '--yes');
    expect(await onFirst(`sh -c '${old}' /api/v1/nodes 2>&1 || true`)).toContain('too old');
    const { defragmented } = await json('defrag', '--force', '--yes', 'cp2');
    expect(defragmented).toMatchObject([{ name: 'cp2' }]);
    expect(defragmented[0].afterBytes).toBeLessThan(defragmented[0].beforeBytes);
    expect(await json('alarms', 'list')).toMatchObject({ alarms: [] });
  });

  it('runs a drill, and skips those that would replace a part', async () => {
    expect(await cluster.run('drill', 'list', '--probe')).toContain("needs quorate's load balancer");
    const { stdout } = await cluster.attempt('drill', 'run', 'etcd-follower-kill', '--yes', '-o', 'json');
    expectChecksPassed(JSON.parse(stdout));
    await cluster.run('health', '--wait', '2m');
  });
});

describe('D: a single machine', () => {
  const cluster = useShape('D', NAME, PREFIX);
  const onIt = (command: string) => cluster.hosts.run('cp1', command);

  it('retries a backup that a power cut interrupts, and keeps nothing of that after its release', async () => {
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    await holdBackup(onIt);
    await cluster.hosts.kill('cp1');
    await cluster.hosts.start('cp1');
    expect(await untilBackupEnds(onIt, 0)).toMatchObject({ outcome: 'ok', isRetry: true });
    await cluster.run('health', '--wait', '5m');
    await cluster.run('release', '--yes');
    const left = 'systemctl list-units --all --no-legend "quorate-*"; ls -d /var/lib/quorate/jobs 2>/dev/null || true';
    expect((await onIt(left)).trim()).toBe('');
  });
});

describe('G: external etcd under standalone kubelets', () => {
  const cluster = useShape('G', NAME, PREFIX);

  isAdoptedAndHealthy(cluster);

  it('shows its members, and moves their leader', async () => {
    const { members } = await json<EtcdReport>(cluster, 'etcd', 'status');
    expect(members.map(({ name, machine }) => name === machine && name)).toEqual(['etcd1', 'etcd2', 'etcd3']);
    await cluster.run('etcd', 'move-leader');
  });

  it('is restored onto running and empty hosts', async () => {
    expect.soft(await cluster.run('certs', 'check')).toContain('cannot renew apiserver-etcd-client of cp1');
    await cluster.kubectl('create configmap kept');
    const archive = await save(cluster);
    await cluster.kubectl('create configmap lost');
    const before = await filesOf(cluster, cluster.hosts.present);
    await replaceDisks(cluster, archive, ['etcd2']);
    await cluster.run('restore', archive, '--confirm', NAME);
    expect(await cluster.kubectl('get configmap kept lost --ignore-not-found -o name')).toBe('configmap/kept\n');
    expect(await filesOf(cluster, cluster.hosts.present)).toEqual(before);
  });
});

describe("H: kubespray's paths, and etcd as a service", () => {
  const cluster = useShape('H', NAME, PREFIX);

  isAdoptedAndHealthy(cluster);

  it('gets no fix from the security check that needs up', async () => {
    const { stdout } = await cluster.attempt('security', 'check');
    expect(stdout).toContain('kubeadm-config');
    expect(stdout).not.toMatch(/quorate up|--cert-file is not set/);
  });

  it('is renewed, backed up and restored', async () => {
    await cluster.run('certs', 'renew', 'apiserver', '--yes');
    expect.soft((await cluster.attempt('certs', 'check')).exitCode).toBe(0);
    const [archive, before] = [await save(cluster), await filesOf(cluster, ['cp1'])];
    const paths = '/etc/kubernetes/* /etc/ssl/etcd /etc/etcd.env /var/lib/etcd/member';
    await cluster.hosts.run('cp1', `systemctl stop etcd; rm -r ${paths}`);
    await cluster.hosts.kill('cp1');
    await cluster.hosts.start('cp1');
    await cluster.run('restore', archive, '--confirm', NAME);
    expect(await filesOf(cluster, ['cp1'])).toEqual(before);
  });
});
