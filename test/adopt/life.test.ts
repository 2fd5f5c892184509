// From kubeadm and back: one control plane becomes three, is upgraded and released, and kubeadm can still upgrade it.
import { describe, expect, it } from 'vitest';
import { awaitSettled } from './support/kubeadm.ts';
import { useShape } from './support/owned-cluster.ts';
import { OWNERS_ZONE } from './support/shapes.ts';
import { VERSIONS } from './support/software.ts';
import type { Writer } from './support/writer.ts';

const PREFIX = '10.150.0';
const ENDPOINT = `${PREFIX}.10:8443`;
const [NEW, OLD] = VERSIONS;
const HOSTS = ['cp1', 'cp2', 'cp3', 'w1'];

describe('A: a cluster that quorate runs for a while', () => {
  const cluster = useShape('A', 'life', PREFIX, { version: OLD });
  const { hosts, kubectl } = cluster;
  const onAll = (command: string) => Promise.all(HOSTS.map((host) => hosts.run(host, command)));
  let writer: Writer | undefined;

  it('grows to three control planes', async () => {
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    cluster.edit((document) => document.setIn(['spec', 'controlPlaneEndpoint'], ENDPOINT));
    await cluster.addControlPlanes('cp2', 'cp3');
    writer = cluster.write();
    await cluster.run('up', '--yes');
    writer.mark('one to three, at the old address');
    writer.use(ENDPOINT);
    expect(JSON.parse(await cluster.run('status', '-o', 'json'))).toMatchObject({ quorum: { voters: 3, up: 3 } });
  });

  it('is upgraded with its packages, which stay held', async () => {
    await cluster.run('upgrade', '--to', NEW, '--yes');
    writer?.mark('the upgrade, at the endpoint');
    const versions = await kubectl("get nodes -o jsonpath='{..kubeletVersion}'");
    expect(versions.split(' ')).toEqual(HOSTS.map(() => NEW));
    expect(await onAll('apt-mark showhold | xargs')).toEqual(HOSTS.map(() => 'kubeadm kubectl kubelet\n'));
    expect(await kubectl('-n kube-system get configmap coredns -o yaml')).toContain(OWNERS_ZONE);
  });

  it('is released, and keeps its endpoint', async () => {
    await cluster.run('release', '--yes');
    writer?.mark('the release');
    const left = 'ls -d /usr/local/lib/quorate /etc/quorate/adopted 2>/dev/null || true';
    expect(await onAll(left)).toEqual(HOSTS.map(() => ''));
  });

  it('can be upgraded by kubeadm alone', async () => {
    // There is no later release, and the check of the system fails in containers.
    await hosts.run('cp1', `kubeadm upgrade apply ${NEW} --yes --ignore-preflight-errors SystemVerification`);
    await awaitSettled(hosts);
    writer?.mark("kubeadm's upgrade");
    expect((await writer?.stop())?.lost).toEqual([]);
  });
});
