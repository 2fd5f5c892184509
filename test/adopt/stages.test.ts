// A kubeadm cluster is upgraded in stages, under a client that writes.
import { describe, expect, it } from 'vitest';
import type { Writer } from '../support/clients/creating-client.ts';
import { planned } from './support/clients.ts';
import { useShape } from './support/owned-cluster.ts';
import { VERSIONS } from './support/software.ts';

const [NEW, OLD] = VERSIONS;
const UPGRADE = ['upgrade', '--to', NEW, '--yes'];

describe('L: one control plane and two workers', () => {
  const cluster = useShape('L', 'stages', '10.194.0', { version: OLD });
  const { hosts, kubectl } = cluster;
  let writer: Writer | undefined;

  /** Of cp1, w1 and w2: what the kubelet reports, and the package. Nothing is left to do. */
  async function expectVersions(...wanted: readonly string[]): Promise<void> {
    expect((await kubectl("get nodes -o jsonpath='{..kubeletVersion}'")).split(' ')).toEqual(wanted);
    for (const [index, host] of ['cp1', 'w1', 'w2'].entries()) {
      expect(await hosts.run(host, 'dpkg-query -W kubelet'), host).toContain(wanted[index]?.slice(1));
      expect(await hosts.run(host, 'apt-mark showhold | xargs'), host).toBe('kubeadm kubectl kubelet\n');
    }
    expect(await planned(cluster)).toBe(0);
  }

  it('stops after the control plane', async () => {
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    writer = cluster.write(500);
    await cluster.run(...UPGRADE, '--control-planes-only');
    writer.mark('the control plane');
    await expectVersions(NEW, OLD, OLD);
    expect(await cluster.run('status')).toContain(`w1, w2 stay at ${OLD}`);
  });

  it('replaces a held worker at its version', async () => {
    await hosts.destroy('w2');
    await hosts.add('w2');
    await cluster.run('machine', 'replace', 'w2', '--yes');
    await expectVersions(NEW, OLD, OLD);
  });

  it('takes one worker forward and back', async () => {
    await cluster.run(...UPGRADE, '--workers', 'w1');
    await expectVersions(NEW, NEW, OLD);
    await cluster.run('backup', 'save');
    await cluster.run('upgrade', '--rollback', '--workers', 'w1', '--yes');
    await expectVersions(NEW, OLD, OLD);
    expect((await writer?.stop())?.lost).toEqual([]);
  });

  it('keeps the stage in a restore of a backup from another stage', async () => {
    await cluster.run('restore', 'latest', '--confirm', 'stages');
    await expectVersions(NEW, OLD, OLD);
  });

  it('finishes', async () => {
    await cluster.run(...UPGRADE);
    await expectVersions(NEW, NEW, NEW);
    expect(await cluster.run('status')).not.toContain(OLD);
  });
});
