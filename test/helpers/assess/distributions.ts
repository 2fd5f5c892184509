// Small clusters in the shapes of other distributions. They are model-written, not recorded from running clusters:
// names, labels and addresses follow each project's manifests and source, except for EKS, which has no public source.
import type { RecordedNode, RecordedPod } from '../../../src/assess/recording.ts';
import { type AppOptions, Builder, CONTROL_PLANE, DEFAULT_TOLERATIONS } from './recordings.ts';

const ROLE = 'node-role.kubernetes.io/';
const ZONES = ['a', 'b', 'c'];
const COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const SYSTEM = { namespace: 'kube-system', service: false } as const;
const TAINTS = [{ key: CONTROL_PLANE, effect: 'NoSchedule' }];

const range = (prefix: string, length: number) => Array.from({ length }, (_, index) => `${prefix}${index + 1}`);
const names = (builder: Builder) => builder.items('nodes').map(({ name }) => name);

function nodes(builder: Builder, list: readonly string[], node: Partial<RecordedNode>): void {
  for (const [index, name] of list.entries()) builder.node(name, ZONES[index % 3], node);
}

function daemon(builder: Builder, name: string, options: AppOptions = {}): Builder {
  return builder.app(name, names(builder), { ...SYSTEM, kind: 'DaemonSet', hostNetwork: true, ...options });
}

function dns(builder: Builder, on: readonly string[], service = 'kube-dns', deployment = 'coredns'): Builder {
  const labels = { 'k8s-app': 'kube-dns' };
  const tolerations = [{ key: CONTROL_PLANE, operator: 'Exists' }, ...DEFAULT_TOLERATIONS];
  builder.app(deployment, on, { ...SYSTEM, labels, tolerations, priority: 2_000_000_000, requests: { cpu: 100 } });
  return builder.add('services', { namespace: 'kube-system', name: service, selector: labels });
}

function apiEndpoints(builder: Builder, addresses: readonly string[]): Builder {
  const endpoints = addresses.map((address) => ({ address, ready: true }));
  builder.add('services', { namespace: 'default', name: 'kubernetes' });
  return builder.add('endpointSlices', { namespace: 'default', service: 'kubernetes', endpoints });
}

export function apiHostIn(builder: Builder, key: string, apiHost: string, rest = {}): Builder {
  const [namespace = '', name = ''] = key.split('/');
  return builder.add('configMaps', { namespace, name, apiHost, ...rest });
}

/** One binary runs the control plane, flannel and kube-proxy, so none of them is a pod. CoreDNS has one replica. */
export function k3s(servers: number, datastore: 'etcd' | 'sql' = 'etcd'): Builder {
  const builder = new Builder();
  const node = { kubeletVersion: 'v1.34.1+k3s1', provider: 'k3s' };
  const labels = { [CONTROL_PLANE]: 'true', ...(datastore === 'etcd' && { [`${ROLE}etcd`]: 'true' }) };
  nodes(builder, range('server', servers), { ...node, labels });
  nodes(builder, range('agent', 3), node);
  Object.assign(builder.recording, { serverVersion: node.kubeletVersion, apiHost: '127.0.0.1' });
  return apiEndpoints(dns(builder, ['server1']), range('10.0.0.', servers));
}

/** Static pods as kubeadm has them, but etcd reads a file, and kube-proxy is a static pod too. */
export function rke2(servers: number, dedicatedEtcd = 0): Builder {
  const builder = new Builder();
  const node = { kubeletVersion: 'v1.34.1+rke2r1', provider: 'rke2' };
  const etcdRole = { [`${ROLE}etcd`]: 'true' };
  nodes(builder, range('server', servers), {
    ...node,
    labels: { [CONTROL_PLANE]: 'true', [`${ROLE}master`]: 'true', ...(dedicatedEtcd === 0 && etcdRole) },
  });
  nodes(builder, range('etcd', dedicatedEtcd), { ...node, labels: etcdRole });
  nodes(builder, range('agent', 3), node);
  for (const [index, name] of range('server', servers).entries()) {
    const flags = {
      'etcd-servers': 'https://127.0.0.1:2379',
      'advertise-address': `10.0.0.${index + 1}`,
      'encryption-provider-config': '*',
    };
    for (const component of COMPONENTS)
      builder.staticPod(component, name, { flags: component === 'kube-apiserver' ? flags : {} });
  }
  for (const name of dedicatedEtcd ? range('etcd', dedicatedEtcd) : range('server', servers))
    builder.staticPod('etcd', name, { flags: { 'config-file': '*' } });
  for (const name of names(builder)) builder.staticPod('kube-proxy', name);
  Object.assign(builder.recording, { serverVersion: node.kubeletVersion, apiHost: '127.0.0.1' });
  dns(daemon(builder, 'rke2-canal'), ['agent1', 'agent2'], 'rke2-coredns-rke2-coredns', 'rke2-coredns-rke2-coredns');
  return apiEndpoints(builder, range('10.0.0.', servers));
}

/** etcd is a service of the hosts. The endpoint is the first control plane, but workers use a local NGINX. */
export function kubespray({ etcdHosts = range('10.0.0.', 3), nginx = true } = {}): Builder {
  const builder = new Builder();
  nodes(builder, range('node', 3), { labels: { [CONTROL_PLANE]: '' }, taints: TAINTS });
  nodes(builder, ['node4', 'node5', 'node6'], {});
  const flags = { 'etcd-servers': etcdHosts.map((host) => `https://${host}:2379`).join() };
  for (const name of range('node', 3))
    for (const component of COMPONENTS)
      builder.staticPod(component, name, { flags: component === 'kube-apiserver' ? flags : {} });
  for (const name of nginx ? ['node4', 'node5', 'node6'] : [])
    builder.staticPod('nginx-proxy', name, { labels: { 'k8s-app': 'kube-nginx' } });
  apiHostIn(builder, 'kube-system/kubeadm-config', '10.0.0.1', { etcdHosts });
  apiHostIn(builder, 'kube-public/cluster-info', '10.0.0.1');
  apiHostIn(builder, 'kube-system/kube-proxy', nginx ? '127.0.0.1' : '10.0.0.1');
  dns(daemon(daemon(builder, 'kube-proxy'), 'calico-node'), ['node1', 'node2'], 'coredns');
  return apiEndpoints(builder, range('10.0.0.', 3));
}

/** Controllers run no kubelet, so they are not nodes. */
export function k0s(balancing: 'node-local' | 'external' | 'none'): Builder {
  const builder = new Builder();
  nodes(builder, range('worker', 3), { kubeletVersion: 'v1.34.1+k0s' });
  for (const name of balancing === 'node-local' ? names(builder) : []) builder.staticPod('nllb', name, { labels: {} });
  const host = { 'node-local': 'localhost', external: '10.9.0.100', none: '10.9.0.1' }[balancing];
  apiHostIn(builder, 'kube-system/kube-proxy', host);
  dns(daemon(daemon(builder, 'kube-proxy'), 'kube-router'), ['worker1', 'worker2']);
  return apiEndpoints(builder, balancing === 'external' ? [host] : range('10.9.0.', 3));
}

/** etcd is a service of each control plane, and clients on nodes use KubePrism on loopback. */
export function talos(controlPlanes: number, flannel: Partial<RecordedPod> = { apiHost: '127.0.0.1' }): Builder {
  const builder = new Builder();
  const node = { osImage: 'Talos (v1.11.3)' };
  nodes(builder, range('cp', controlPlanes), { ...node, labels: { [CONTROL_PLANE]: '' }, taints: TAINTS });
  nodes(builder, range('worker', 3), node);
  const flags = { 'etcd-servers': 'https://127.0.0.1:2379', 'advertise-address': '$(POD_IP)' };
  for (const name of range('cp', controlPlanes))
    for (const component of COMPONENTS) {
      const labels = { tier: 'control-plane', 'k8s-app': component, component };
      builder.staticPod(component, name, { labels, flags: component === 'kube-apiserver' ? flags : {} });
    }
  dns(daemon(daemon(builder, 'kube-proxy'), 'kube-flannel', flannel), ['worker1', 'worker2']);
  builder.recording.apiHost = '10.0.0.100';
  return apiEndpoints(builder, range('10.0.0.', controlPlanes));
}

export function eks(dnsOn = ['ip1', 'ip2']): Builder {
  const builder = new Builder();
  const host = 'abc.gr7.eu-west-1.eks.amazonaws.com';
  nodes(builder, range('ip', 3), { provider: 'aws', labels: { 'eks.amazonaws.com/nodegroup': 'main' } });
  Object.assign(builder.recording, { serverVersion: 'v1.34.1-eks-113cf36', apiHost: host });
  builder.add('webhooks', {
    kind: 'MutatingWebhookConfiguration',
    configuration: 'pod-identity-webhook',
    name: 'iam-for-pods.amazonaws.com',
    failurePolicy: 'Ignore',
    rules: [{ operations: ['CREATE'], apiGroups: [''], resources: ['pods'] }],
  });
  apiHostIn(builder, 'kube-system/kube-proxy', host);
  return apiEndpoints(dns(daemon(daemon(builder, 'kube-proxy'), 'aws-node'), dnsOn), ['10.9.0.1', '10.9.0.2']);
}
