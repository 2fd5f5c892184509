// From kubeadm and back, under a client that writes: one control plane becomes three although the operator is killed,
// the cluster is upgraded, loses its first machine and is released.
import { describe, expect, it } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { EndpointClients } from '../../src/change/endpoint/clients.ts';
import type { Writer } from '../support/clients/creating-client.ts';
import { interrupt, type Place } from '../support/faults/interrupt.ts';
import { until } from '../support/wait.ts';
import { dnsNodes, planned, serverOf } from './support/clients.ts';
import { type Cluster, useShape } from './support/owned-cluster.ts';
import { OWNERS_ZONE } from './support/shapes.ts';
import { VERSIONS } from './support/software.ts';

const PREFIX = '10.155.0';
const ENDPOINT = `${PREFIX}.10:8443`;
const FIRST = `${PREFIX}.11:6443`;
const [NEW, OLD] = VERSIONS;
/** Each write adds an object, which every API server loads at each start. */
const WRITE_INTERVAL_MS = 500;

async function killedAt({ env, file }: Cluster, place: Place): Promise<void> {
  const { signal, output } = await interrupt(['up', '--yes', '-f', file], place, 'SIGKILL', env);
  expect(signal, output.slice(-4000)).toBe('SIGKILL');
}

/** Cilium's DaemonSet with the first machine's address. Its pods are the pause image. */
function likeCilium(name: string, annotations: object = {}): string {
  const env = [
    { name: 'KUBERNETES_SERVICE_HOST', value: `${PREFIX}.11` },
    { name: 'KUBERNETES_SERVICE_PORT', value: '6443' },
  ];
  const pod = { hostNetwork: true, containers: [{ name: 'agent', image: imageReference('pause', VERSIONS[0]), env }] };
  const spec = { selector: { matchLabels: { name } }, template: { metadata: { labels: { name } }, spec: pod } };
  const metadata = { name, namespace: 'kube-system', annotations };
  return JSON.stringify({ apiVersion: 'apps/v1', kind: 'DaemonSet', metadata, spec });
}

describe('A: one control plane without an endpoint', () => {
  const cluster = useShape('A', 'life', PREFIX, { version: OLD });
  const { hosts, kubectl } = cluster;
  const onAll = (command: string) => Promise.all(hosts.present.map((host) => hosts.run(host, command)));
  const firstServer = () =>
    hosts.run('cp1', 'pgrep -x kube-apiserver; sha256sum /etc/kubernetes/{pki/*.key,manifests/*,scheduler.conf}');
  let [writer, before]: [Writer | undefined, string] = [undefined, ''];

  it("does not replace the owner's HAProxy", async () => {
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    const helm = { 'meta.helm.sh/release-name': 'cilium', 'meta.helm.sh/release-namespace': 'kube-system' };
    await kubectl('create -f -', 'cp1', likeCilium('cilium') + likeCilium('cilium-helm', helm));
    cluster.edit((document) => document.setIn(['spec', 'controlPlaneEndpoint'], ENDPOINT));
    await cluster.addControlPlanes('cp2', 'cp3');
    await hosts.run('cp3', 'echo "listen ingress" >> /etc/haproxy/haproxy.cfg');
    const { stderr } = await cluster.attempt('up', '--yes');
    await hosts.run('cp3', "sed -i '$d' /etc/haproxy/haproxy.cfg");
    expect(stderr).toContain('cannot run on cp3: /etc/haproxy/haproxy.cfg belongs to your own load balancer');
    expect(await serverOf(cluster, 'w1')).toBe(FIRST);
  });

  it('gets an endpoint and three control planes, and its API server keeps running', async () => {
    [writer, before] = [cluster.write(WRITE_INTERVAL_MS), await firstServer()];
    await killedAt(cluster, { phase: 'serve-endpoint', steps: 1, commands: 4 });
    await killedAt(cluster, { phase: 'move-kubeconfigs', steps: 2, commands: 2 });
    writer.mark('the endpoint');
    writer.use(ENDPOINT);
    await killedAt(cluster, { phase: 'kubeadm-join-control-planes', steps: 1 });
    expect(await cluster.run('up', '--yes')).toContain(`k8sServiceHost=${PREFIX}.10,k8sServicePort=8443`);
    writer.mark('the joins');
    expect(await firstServer()).toBe(before);
    expect(await planned(cluster)).toBe(0);
  });

  it('has the endpoint in every client but the control planes', async () => {
    expect(await Promise.all(['w1', 'cp1', 'cp2'].map((host) => serverOf(cluster, host)))).toEqual([
      ENDPOINT,
      FIRST,
      `${PREFIX}.12:6443`,
    ]);
    const { clients } = JSON.parse(await cluster.run('endpoint', 'clients', '-o', 'json')) as EndpointClients;
    const inCluster = clients.filter(({ kind }) => kind !== 'outside' && kind !== 'file');
    expect(inCluster.map(({ name }) => name)).toEqual(['DaemonSet kube-system/cilium-helm']);
    expect((await dnsNodes(cluster)).size).toBe(2);
    expect(await kubectl('-n kube-system get configmap coredns -o yaml')).toContain(OWNERS_ZONE);
  });

  it('is upgraded with its packages, which stay held', async () => {
    await cluster.run('upgrade', '--to', NEW, '--yes');
    writer?.mark('the upgrade, at the endpoint');
    const versions = await kubectl("get nodes -o jsonpath='{..kubeletVersion}'");
    expect(versions.split(' ')).toEqual(hosts.present.map(() => NEW));
    expect(await onAll('apt-mark showhold | xargs')).toEqual(hosts.present.map(() => 'kubeadm kubectl kubelet\n'));
    expect(await kubectl('-n kube-system get configmap coredns -o yaml')).toContain(OWNERS_ZONE);
  });

  it('lets the first machine go once the pod network has moved', async () => {
    expect((await cluster.attempt('reset', 'cp1', '--yes')).stderr).toContain('code: ENDPOINT_IN_USE');
    await kubectl('-n kube-system delete daemonset cilium-helm');
    await hosts.run('cp1', 'mkdir -p /etc/kubernetes/tmp/kubeadm-backup-etcd-1; cp -r /var/lib/etcd/member "$_"');
    await cluster.run('reset', 'cp1', '--yes');
    expect(await hosts.run('cp1', "find /etc/kubernetes -name '*.wal'")).toBe('');
    await hosts.destroy('cp1');
    writer?.mark('the first machine retired');
    await until('the endpoint answers', async () => (await kubectl('get --raw /readyz', 'cp2')) === 'ok');
    expect(await serverOf(cluster, 'cp2', 'admin.conf')).toBe(ENDPOINT);
  });

  it('is released, and keeps its endpoint', async () => {
    cluster.edit((document) => document.deleteIn(['spec', 'machines', 0]));
    await cluster.run('release', '--yes');
    writer?.mark('the release');
    const left = 'ls -d /usr/local/lib/quorate /etc/quorate/adopted 2>/dev/null || true';
    expect(await onAll(left)).toEqual(hosts.present.map(() => ''));
    await writer?.awaitWrites(10);
    expect((await writer?.stop())?.lost).toEqual([]);
  });
});
