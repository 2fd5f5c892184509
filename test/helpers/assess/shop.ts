// A small cluster as API objects: three control planes, three workers in three zones, and a shop with known weaknesses.

import { Recorder, SOURCES } from '../../../src/assess/collect/sources.ts';
import { assess } from '../../../src/assess/model/index.ts';
import { type Kind, RECORDING_REVISION, type Recording } from '../../../src/assess/recording.ts';
import type { Assessment } from '../../../src/assess/report/words.ts';
import type { KubernetesObject } from '../../../src/cluster/kube/api-types.ts';

export type ApiObject = KubernetesObject & Record<string, unknown>;

/** Stands wherever a cluster can hold a secret. */
export const SECRET = 'PLANTED-s3cret';
const STARTED = '2026-03-01T10:00:00Z';
const ZONES = ['eu-1a', 'eu-1b', 'eu-1c'];
const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': `{"password":"${SECRET}"}` };

export function object(
  apiVersion: string,
  kind: string,
  key: string,
  rest: object = {},
  metadata: object = {},
): ApiObject {
  const [name, namespace] = key.split('/').reverse();
  return { apiVersion, kind, metadata: { name, ...(namespace && { namespace }), annotations, ...metadata }, ...rest };
}

const ownedBy = (kind: string, name: string) => ({
  ownerReferences: [{ apiVersion: kind === 'Node' ? 'v1' : 'apps/v1', kind, name, uid: name, controller: true }],
});

function node(name: string, index: number): ApiObject {
  const isPlane = name.startsWith('cp');
  const role = 'node-role.kubernetes.io/control-plane';
  const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': ZONES[index % 3] };
  const room = { cpu: '4', memory: '8Gi', pods: '110' };
  const status = {
    capacity: room,
    allocatable: room,
    addresses: [{ type: 'InternalIP', address: `192.0.2.${11 + index}` }],
    conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: '2026-03-02T08:00:00Z' }],
  };
  const spec = { providerID: `example://${SECRET}`, ...(isPlane && { taints: [{ key: role, effect: 'NoSchedule' }] }) };
  return object('v1', 'Node', name, { spec, status }, { labels: { ...labels, ...(isPlane && { [role]: '' }) } });
}

const container = {
  name: 'app',
  image: 'registry.example.com/app:1',
  args: [`--password=${SECRET}`],
  env: [{ name: 'DB_PASSWORD', value: SECRET }],
  readinessProbe: { httpGet: { port: 80, path: `/?key=${SECRET}`, httpHeaders: [{ name: 'Token', value: SECRET }] } },
  resources: { requests: { cpu: '250m', memory: '256Mi' } },
};

export function pod(key: string, nodeName: string, metadata: object = {}, spec: object = {}): ApiObject {
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: '2026-03-01T10:00:08Z' }];
  const status = { phase: 'Running', startTime: STARTED, conditions, message: SECRET };
  const tolerations = ['not-ready', 'unreachable'].map((state) => ({
    key: `node.kubernetes.io/${state}`,
    operator: 'Exists',
    effect: 'NoExecute',
    tolerationSeconds: 300,
  }));
  return object(
    'v1',
    'Pod',
    key,
    { spec: { nodeName, containers: [container], tolerations, ...spec }, status },
    metadata,
  );
}

function staticPods(name: string): ApiObject[] {
  return ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].map((component) => {
    const command = [component, '--profiling=false', `--oidc-client-id=${SECRET}`, '--token', SECRET];
    const servers = component === 'kube-apiserver' ? [`--etcd-servers=https://root:${SECRET}@127.0.0.1:2379`] : [];
    const containers = [{ name: component, image: component, command: [...command, ...servers] }];
    const metadata = { labels: { component, tier: 'control-plane' }, ...ownedBy('Node', name) };
    return pod(`kube-system/${component}-${name}`, name, metadata, { containers, hostNetwork: true });
  });
}

/** A workload with one pod on each of `nodes`, and its Service. */
export function application(
  kind: string,
  key: string,
  nodes: readonly string[],
  spec: object = {},
  service: object = {},
): ApiObject[] {
  const name = key.split('/')[1] ?? '';
  const labels = name === 'coredns' ? { 'k8s-app': 'kube-dns' } : { app: name };
  const template = { metadata: { labels }, spec: { containers: [container], ...spec } };
  const workload = { spec: { replicas: nodes.length, selector: { matchLabels: labels }, template } };
  const isSet = kind === 'StatefulSet';
  const metadata = isSet
    ? { labels, ...ownedBy(kind, name) }
    : { labels: { ...labels, 'pod-template-hash': '5d9c7' }, ...ownedBy('ReplicaSet', `${name}-5d9c7`) };
  return [
    object('apps/v1', kind, key, workload),
    ...(isSet ? [] : [object('apps/v1', 'ReplicaSet', `${key}-5d9c7`, workload, ownedBy(kind, name))]),
    ...nodes.map((at, index) => pod(`${key}${isSet ? '' : '-5d9c7'}-${index}`, at, metadata, spec)),
    object('v1', 'Service', key, { spec: { selector: labels, ports: [{ port: 80 }], ...service } }),
  ];
}

function storage(): ApiObject[] {
  const accessModes = ['ReadWriteOnce'];
  const onW1 = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
  const volume = { accessModes, capacity: { storage: '1Gi' } };
  const local = { local: { path: `/mnt/${SECRET}` }, nodeAffinity: { required: { nodeSelectorTerms: [onW1] } } };
  const csi = { driver: 'disk.example.com', volumeHandle: SECRET, volumeAttributes: { password: SECRET } };
  const claim = { accessModes, volumeName: 'db', resources: { requests: { storage: '1Gi' } } };
  return [
    object('v1', 'PersistentVolume', 'db', { spec: { ...volume, ...local } }),
    object('v1', 'PersistentVolume', 'spare', { spec: { ...volume, csi, mountOptions: [`password=${SECRET}`] } }),
    object('v1', 'PersistentVolumeClaim', 'shop/data-db-0', { spec: claim }),
    object('storage.k8s.io/v1', 'CSIDriver', 'disk.example.com', { spec: { attachRequired: true } }),
  ];
}

function configuration(): ApiObject[] {
  const server = `clusters:\n- cluster:\n    server: https://192.0.2.10:6443\nusers:\n- user:\n    token: ${SECRET}\n`;
  const kubeadm = `controlPlaneEndpoint: 192.0.2.10:6443\napiServer:\n  extraArgs:\n  - name: oidc-client-id\n    value: ${SECRET}\n`;
  const webhook = {
    name: 'widgets.example.com',
    clientConfig: { url: `https://localhost/${SECRET}` },
    matchConditions: [{ name: 'key', expression: `request.name != "${SECRET}"` }],
    rules: [{ operations: ['CREATE'], apiGroups: ['example.com'], apiVersions: ['v1'], resources: ['widgets'] }],
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  };
  const template = { spec: { containers: [container], restartPolicy: 'Never' } };
  return [
    object('v1', 'ConfigMap', 'kube-system/kubeadm-config', { data: { ClusterConfiguration: kubeadm } }),
    object('v1', 'ConfigMap', 'kube-system/kube-proxy', { data: { 'kubeconfig.conf': server } }),
    object('v1', 'ConfigMap', 'shop/settings', { data: { password: SECRET } }),
    object('v1', 'Secret', 'shop/db', { stringData: { password: SECRET } }),
    object('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'widgets', { webhooks: [webhook] }),
    object('batch/v1', 'CronJob', 'shop/report', {
      spec: { schedule: '0 3 * * *', jobTemplate: { spec: { template } } },
    }),
  ];
}

/** The loss of w1 takes down db for good, of w2 cart, and of w3 DNS. `web` survives. */
export function shop(): ApiObject[] {
  const names = ['cp1', 'cp2', 'cp3', 'w1', 'w2', 'w3'];
  const paths = [
    { path: `/${SECRET}`, pathType: 'Prefix', backend: { service: { name: 'cart', port: { number: 80 } } } },
  ];
  const budget = { minAvailable: 1, selector: { matchLabels: { app: 'db' } } };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data-db-0' } }];
  return [
    object('v1', 'Namespace', 'shop'),
    object('v1', 'Namespace', 'ingress-nginx'),
    ...names.map(node),
    ...names.slice(0, 3).flatMap(staticPods),
    ...application('Deployment', 'kube-system/coredns', ['w3', 'w3']),
    ...application('Deployment', 'shop/web', ['w1', 'w2', 'w3']),
    ...application('Deployment', 'shop/cart', ['w2']),
    ...application('Deployment', 'ingress-nginx/controller', ['w1', 'w2', 'w3'], {}, { type: 'LoadBalancer' }),
    ...application('StatefulSet', 'shop/db', ['w1'], { volumes }),
    object('networking.k8s.io/v1', 'Ingress', 'shop/cart', {
      spec: { ingressClassName: 'nginx', rules: [{ host: 'shop.example.com', http: { paths } }] },
    }),
    object('policy/v1', 'PodDisruptionBudget', 'shop/db', { spec: budget }),
    ...storage(),
    ...configuration(),
  ];
}

/** As `kubectl get -o json` prints several objects. */
export function asList(items: readonly object[]): object {
  return { apiVersion: 'v1', items, kind: 'List', metadata: { resourceVersion: '' } };
}

/** The kinds of `seen` count as recorded even if there is no such object. */
export function recordObjects(all: Iterable<KubernetesObject>, seen: readonly Kind[] = []): Recording['objects'] {
  const recorder = new Recorder();
  for (const kind of seen) recorder.see(kind);
  for (const object of all) recorder.add(object);
  return recorder.objects();
}

/** With every kind seen. */
export function shopRecording(objects: readonly ApiObject[] = shop()): Recording {
  const seen = recordObjects(
    objects,
    SOURCES.map(({ into }) => into),
  );
  return {
    version: 1,
    revision: RECORDING_REVISION,
    recordedAt: '2026-03-02T08:00:00Z',
    name: 'prod',
    serverVersion: 'v1.37.3',
    objects: seen,
  };
}

export function shopAssessment(recording: Recording = shopRecording()): Assessment {
  const kubectl = ['kubectl', '--context', recording.name ?? ''];
  return { ...assess(recording), serverVersion: recording.serverVersion, kubectl };
}

/** Markup, a terminal's escape codes, a line break, a shell's substitution, and a change of direction. */
export const HOSTILE = `<img src=x onerror="document.title='run'"></title></style>\u001b[2J\u009b0m\n$(id)'\u202e`;

/** The shop with HOSTILE in the names of its cluster, nodes, zones, workloads, hosts and labels. */
export function hostileRecording(): Recording {
  const recording = shopRecording();
  const spoiled = JSON.stringify(HOSTILE).slice(1, -1);
  const text = JSON.stringify(recording).replace(
    /\b(prod|w1|eu-1b|cart|shop\.example\.com|v1\.37\.3)\b/g,
    (name) => name + spoiled,
  );
  return JSON.parse(text);
}
