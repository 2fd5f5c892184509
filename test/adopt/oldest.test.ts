// kubeadm v1.30 has another format of its configuration, and v1.31 has no phases in `upgrade apply`.
import { describe, expect, it } from 'vitest';
import { NAME, replaceDisks, save } from './support/backups.ts';
import { planned } from './support/clients.ts';
import { useShape } from './support/owned-cluster.ts';
import { OWNERS_ZONE } from './support/shapes.ts';
import { OLD_VERSIONS } from './support/software.ts';

const PREFIX = '10.168.0';
const { 30: OLD, 31: NEW } = OLD_VERSIONS;

describe('A: one control plane and a worker, at v1.30', () => {
  const cluster = useShape('A', NAME, PREFIX, { version: OLD, later: [NEW] });
  const { hosts, kubectl } = cluster;

  it('is adopted, and its backup is rehearsed', async () => {
    const { exitCode, stdout } = await cluster.adopt('--yes');
    expect([exitCode, stdout.includes('version-unsupported')]).toEqual([0, false]);
    expect(await cluster.run('backup', 'rehearse', await save(cluster))).toContain(OLD);
  });

  it('is restored on an empty disk, with etcd 3.5', async () => {
    await kubectl('create configmap before');
    const archive = await save(cluster);
    await replaceDisks(cluster, archive, ['cp1']);
    await cluster.run('restore', archive, '--confirm', NAME);
    expect(await kubectl('get configmap before -o name')).toBe('configmap/before\n');
  });

  it('gets an endpoint, and two control planes through v1beta3', async () => {
    cluster.edit((document) => {
      document.setIn(['spec', 'controlPlaneEndpoint'], `${PREFIX}.10:8443`);
      document.setIn(['spec', 'allowSchedulingOnControlPlanes'], true);
      document.setIn(['spec', 'machines', 1, 'role'], 'control-plane');
    });
    await cluster.addControlPlanes('cp2');
    const writer = cluster.write();
    await cluster.run('up', '--yes');
    expect((await writer.stop()).lost).toEqual([]);
    expect(await kubectl('-n kube-system get pods -l component=etcd -o name')).toBe(
      'pod/etcd-cp1\npod/etcd-cp2\npod/etcd-w1\n',
    );
    expect(await kubectl('-n kube-system get configmap kubeadm-config -o yaml')).toContain('kubeadm.k8s.io/v1beta3');
  });

  it('is upgraded to v1.31, and keeps its Corefile', async () => {
    await cluster.run('upgrade', '--to', NEW, '--yes');
    expect((await kubectl("get nodes -o jsonpath='{..kubeletVersion}'")).split(' ')).toEqual(
      hosts.present.map(() => NEW),
    );
    expect(await kubectl('-n kube-system get configmap coredns -o yaml')).toContain(OWNERS_ZONE);
    expect(await kubectl('-n kube-system get pods -o jsonpath={..spec.containers[*].image}')).not.toContain(OLD);
    expect(await planned(cluster)).toBe(0);
  });
});
