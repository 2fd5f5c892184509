// Who is found at an old address, and how a client is moved.
import { lstatSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { findClients, mentions } from '../../../../src/change/endpoint/clients.ts';
import { kubeconfigSteps } from '../../../../src/change/endpoint/kubeconfigs.ts';
import { readApiUsers } from '../../../../src/cluster/addons/api-users.ts';
import { stampAddon } from '../../../../src/cluster/kube/addons.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { RootedMachine } from '../../../helpers/machines/rooted-machine.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { clusterFile, FIRST, observedAs } from './scene.ts';

const VIP = '10.0.0.10:8443';
const { spec } = parseSpec(clusterFile({ lines: [`controlPlaneEndpoint: ${VIP}`] }));
const ctx = recordingContext();

async function apiWith(bodies: Readonly<Record<string, object>>) {
  const api = await startApi(ctx, ({ path }) => (bodies[path] === undefined ? undefined : { body: bodies[path] }));
  onTestFinished(api.close);
  return api.kube;
}

const variables = [
  { name: 'KUBERNETES_SERVICE_HOST', value: '10.0.0.11' },
  { name: 'KUBERNETES_SERVICE_PORT', value: '6443' },
];

it.each([
  [['https://10.0.0.11:6443/api'], true],
  [['10.0.0.11', '6443'], true],
  [['10.0.0.11'], false],
  [['110.0.0.11:6443', '10.0.0.11:64430', '10a0.0.11:6443'], false],
])('%j mentions the address: %s', (values, expected) => {
  expect(mentions(values, FIRST)).toBe(expected);
});

it('lists forgotten clients, but no load balancer, local component or Service traffic', async () => {
  const owner = {
    ownerReferences: [{ kind: 'ReplicaSet', name: 'ci-abc', controller: true }],
    labels: { 'pod-template-hash': 'abc' },
  };
  const pods = [
    { metadata: { namespace: 'a', name: 'ci-abc-1', ...owner }, spec: { containers: [{ env: variables }] } },
    { metadata: { namespace: 'a', name: 'job', uid: 'u1' }, status: { podIP: '10.244.0.5' } },
  ];
  const kube = await apiWith({
    '/api/v1/pods': { items: pods },
    '/api/v1/configmaps': {
      items: [{ metadata: { namespace: 'a', name: 'values' }, data: { url: `https://${FIRST}` } }],
    },
  });
  const output: Record<string, string[]> = {
    cp1: [`socket ${FIRST} 192.0.2.7:4000 kube-apiserver `, `socket ${FIRST} 10.244.0.5:4000 kube-apiserver `],
    cp2: [`socket 10.0.0.12:4000 ${FIRST} haproxy `],
    w1: [`socket 10.0.0.21:4000 ${FIRST} backup `, `socket 10.244.0.5:4001 ${FIRST} kubectl u1`],
  };
  output.cp1?.push(`socket 10.0.0.11:4000 ${FIRST} kubelet `, `file ${FIRST} /root/.kube/config`);
  output.cp1?.push(`socket ${FIRST} ${spec.endpoint.host}:4000 kube-apiserver `);
  // A pod that is gone, a name for the first machine, and a name for something else.
  output.cp1?.push(`socket ${FIRST} 10.244.0.4:4000 kube-apiserver `, 'resolved old:6443 127.0.1.1:6443');
  output.w1?.push('file old:6443 /old', 'resolved other:6443 10.0.0.99:6443', 'file other:6443 /other');
  const { fleet } = recordingTools(spec).tools;
  const machine = (name: string) => {
    const lines = output[name]?.concat(`resolved ${FIRST} ${FIRST}`);
    return recordingTools(spec, () => {
      if (lines === undefined) throw new QuorateError('MACHINE_UNREACHABLE', 'no route');
      return lines.join('\n').replaceAll(' ', '\t');
    }).tools.fleet.machine(name);
  };
  const observed = await observedAs({ clients: VIP, kubelets: { w1: FIRST } });
  const found = await findClients(ctx, { fleet: { ...fleet, machine }, kube: async () => kube }, observed, [FIRST]);
  expect(found.clients.map(({ name }) => name)).toEqual([
    ...['kubelet on w1', 'Deployment a/ci', 'ConfigMap a/values', '/root/.kube/config on cp1'],
    ...['a client at 192.0.2.7', '/old on w1', 'backup on w1', 'Pod a/job'],
  ]);
  expect(found.aliases).toEqual({ 'old:6443': 'cp1' });
  expect(found.unchecked).toEqual(['cp3: no route']);
});

it('finds the address of kube-proxy, Cilium and its operator, and who manages them', async () => {
  const workload = (name: string, pod: object, annotations = {}) => ({
    metadata: { namespace: 'kube-system', name, annotations },
    spec: { template: { spec: { containers: [{ env: variables }], ...pod } } },
  });
  const helm = { 'meta.helm.sh/release-name': 'cilium', 'meta.helm.sh/release-namespace': 'kube-system' };
  const proxy = workload('kube-proxy', { containers: [], volumes: [{ configMap: { name: 'kube-proxy' } }] });
  const kube = await apiWith({
    '/apis/apps/v1': { resources: [{ name: 'daemonsets', kind: 'DaemonSet', namespaced: true }] },
    '/apis/apps/v1/daemonsets': { items: [proxy, workload('cilium', {}, helm), workload('own-agent', {})] },
    '/apis/apps/v1/namespaces/kube-system/deployments': { items: [workload('cilium-operator', {})] },
    '/api/v1/namespaces/kube-system/configmaps/kube-proxy': {
      metadata: { namespace: 'kube-system', name: 'kube-proxy' },
      data: { 'kubeconfig.conf': 'clusters:\n- cluster:\n    server: "https://api.example.test"\n' },
    },
  });
  expect(await readApiUsers(kube)).toMatchObject([
    { kind: 'ConfigMap', address: 'api.example.test:443', readers: [{ kind: 'DaemonSet', name: 'kube-proxy' }] },
    { name: 'cilium', address: FIRST, manager: 'Helm release kube-system/cilium' },
    { kind: 'Deployment', name: 'cilium-operator', address: FIRST, manager: undefined },
  ]);
});

it("finds the address of quorate's MetalLB speaker, and leaves the user's own alone", async () => {
  const speaker = (namespace: string) => ({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { namespace, name: 'speaker' },
    spec: { template: { spec: { containers: [{ env: variables }] } } },
  });
  const kube = await apiWith({
    '/apis/apps/v1': { resources: [{ name: 'daemonsets', kind: 'DaemonSet', namespaced: true }] },
    '/apis/apps/v1/daemonsets': { items: [stampAddon(speaker('metallb-system')), speaker('own')] },
  });
  expect(await readApiUsers(kube)).toMatchObject([
    { namespace: 'metallb-system', address: FIRST, readers: [{ kind: 'DaemonSet', name: 'speaker' }] },
  ]);
});

describe("a kubelet's kubeconfig", () => {
  const PATH = '/etc/kubernetes/kubelet.conf';
  const text = (address: string) =>
    `clusters:\n- cluster:\n    server: "https://${address}"\n- cluster:\n    server: https://${FIRST}0\n`;

  async function move(kube: () => Promise<Awaited<ReturnType<typeof apiWith>>>) {
    const host = new RootedMachine('w1');
    onTestFinished(() => host.remove());
    host.put('/etc/kubernetes/real.conf', text(FIRST), 0o640);
    symlinkSync('real.conf', join(host.root, PATH));
    const { tools } = recordingTools(spec);
    const step = kubeconfigSteps(spec, await observedAs()).find(({ id }) => id === 'w1/kubelet');
    const done = step?.run(ctx, { ...tools, kube, fleet: { ...tools.fleet, machine: () => host.machine } });
    return { host, failure: await done?.catch((error: unknown) => error) };
  }

  it('changes in one line, and keeps its link and mode', async () => {
    const lease = { spec: { renewTime: '2999-01-01T00:00:00.000000Z' } };
    const kube = await apiWith({ '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/w1': lease });
    const { host, failure } = await move(async () => kube);
    expect(failure).toBeUndefined();
    expect(host.get(PATH)).toBe(text(VIP));
    expect([lstatSync(join(host.root, PATH)).isSymbolicLink(), statSync(join(host.root, PATH)).mode & 0o777]).toEqual([
      true,
      0o640,
    ]);
    expect([host.told(), Object.keys(host.files())]).toEqual([
      ['restart kubelet.service'],
      ['/etc/kubernetes/real.conf'],
    ]);
  });

  it('is rolled back if the kubelet cannot be seen to work', async () => {
    const { host, failure } = await move(() =>
      Promise.reject(new QuorateError('SSH_AUTH_FAILED', 'ends the wait at once')),
    );
    expect(failure).toMatchObject({ code: 'ROLLED_BACK' });
    expect([host.get(PATH), host.told().length]).toEqual([text(FIRST), 2]);
    expect(Object.keys(host.files())).toEqual(['/etc/kubernetes/real.conf']);
  });
});
