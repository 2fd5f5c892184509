// kubespray's former default: two control planes, and the third etcd member on a worker.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { NAME, save } from './support/backups.ts';
import { useShape } from './support/owned-cluster.ts';

describe('M: etcd on two control planes and a worker', () => {
  const cluster = useShape('M', NAME, '10.169.0');

  it('is adopted at level operate, with all three members', async () => {
    const before = await cluster.processes();
    const { exitCode, stderr } = await cluster.adopt('--yes');
    expect(exitCode).toBe(0);
    expect(stderr).toContain('cannot check the health of the etcd members: etcdctl is not installed');
    expect(stderr).not.toContain('no etcd member answers');
    expect(readFileSync(cluster.file, 'utf8')).toMatch(/level: operate[\s\S]*name: w1, role: worker, etcd: true/);
    expect(await cluster.run('etcd', 'status')).toContain('3 of 3 up');
    await cluster.run('health');
    expect(await cluster.processes()).toEqual(before);
  });

  it('is backed up, and restored on all three', async () => {
    await cluster.kubectl('create configmap before');
    const archive = await save(cluster);
    await cluster.run('backup', 'rehearse', archive);
    await cluster.kubectl('create configmap after');
    await cluster.run('restore', archive, '--confirm', NAME);
    expect(await cluster.kubectl('get configmap before after --ignore-not-found -o name')).toBe('configmap/before\n');
    await cluster.run('health', '--wait');
  });
});
