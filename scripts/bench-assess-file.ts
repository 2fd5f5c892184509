// The output of `kubectl get -o json` for a recorded cluster, with the bulk of real objects.
import { closeSync, openSync, writeSync } from 'node:fs';
import { itemsOf } from '../src/assess/model/cluster.ts';
import type { RecordedPod, Recording } from '../src/assess/recording.ts';

const TIME = '2026-03-01T10:00:00Z';
const quantities = (amounts: Record<string, number> = {}) =>
  Object.fromEntries(Object.entries(amounts).map(([name, amount]) => [name, `${amount}${name === 'cpu' ? 'm' : ''}`]));
const conditions = (...types: string[]) =>
  types.map((type) => ({ type, status: 'True', lastProbeTime: null, lastTransitionTime: TIME }));
const required = (terms: unknown) => terms && { requiredDuringSchedulingIgnoredDuringExecution: terms };

function object(
  apiVersion: string,
  kind: string,
  of: { name: string; namespace?: string; labels?: object; owner?: object },
  rest: object,
) {
  const { name, namespace, labels, owner } = of;
  const bulk = { uid: '0'.repeat(36), resourceVersion: '123456789', creationTimestamp: TIME };
  return {
    apiVersion,
    kind,
    metadata: { name, namespace, labels, ownerReferences: owner && [{ ...owner, controller: true }], ...bulk },
    ...rest,
  };
}

function podOf(pod: RecordedPod): object {
  const probe = {
    httpGet: { path: '/healthz', port: 8080, scheme: 'HTTP' },
    periodSeconds: 10,
    timeoutSeconds: 1,
    failureThreshold: 3,
  };
  const env = Array.from({ length: 12 }, (_, index) => ({
    name: `SETTING_${index}`,
    value: index ? `value-${index}` : 'http://app-1:80',
  }));
  const volumeMounts = [
    { name: 'kube-api-access', mountPath: '/var/run/secrets/kubernetes.io/serviceaccount', readOnly: true },
  ];
  const image = `example.com/app@sha256:${'0'.repeat(64)}`;
  const ports = [{ containerPort: 8080, hostPort: pod.hostPorts?.[0]?.port, protocol: 'TCP' }];
  const container = {
    name: 'app',
    image,
    env,
    ports,
    volumeMounts,
    livenessProbe: probe,
    readinessProbe: probe,
    resources: { requests: quantities(pod.requests) },
  };
  const sources = ['token', 'ca.crt', 'namespace'].map((path) => ({
    configMap: { name: path, items: [{ key: path, path }] },
  }));
  const claims = (pod.claims ?? []).map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const { node: nodeName, tolerations, priority, nodeSelector, spread: topologySpreadConstraints } = pod;
  const affinity = { podAffinity: required(pod.podAffinity), podAntiAffinity: required(pod.podAntiAffinity) };
  const volumes = [{ name: 'kube-api-access', projected: { sources } }, ...claims];
  const state = {
    name: 'app',
    image,
    imageID: image,
    containerID: '0'.repeat(77),
    ready: true,
    state: { running: { startedAt: TIME } },
    volumeMounts,
  };
  return object('v1', 'Pod', pod, {
    spec: {
      containers: [container],
      nodeName,
      tolerations,
      priority,
      nodeSelector,
      topologySpreadConstraints,
      affinity,
      volumes,
    },
    status: {
      phase: 'Running',
      conditions: conditions('Initialized', 'Ready', 'ContainersReady', 'PodScheduled', 'PodReadyToStartContainers'),
      containerStatuses: [state],
    },
  });
}

function* objectsOf(recording: Recording): Generator<object> {
  const images = Array.from({ length: 40 }, (_, index) => ({
    names: [`example.com/app-${index}@sha256:${'0'.repeat(64)}`],
    sizeBytes: 1e8,
  }));
  for (const node of itemsOf(recording, 'nodes'))
    yield object('v1', 'Node', node, {
      spec: { taints: node.taints },
      status: { allocatable: quantities(node.allocatable), conditions: conditions('Ready'), images },
    });
  for (const pod of itemsOf(recording, 'pods')) yield podOf(pod);
  const template = podOf(itemsOf(recording, 'pods').at(-1) as RecordedPod) as { spec: object };
  const spec = { ...template.spec, nodeName: undefined };
  for (const [kind, list] of [
    ['Deployment', 'deployments'],
    ['ReplicaSet', 'replicaSets'],
    ['StatefulSet', 'statefulSets'],
  ] as const)
    for (const one of itemsOf(recording, list))
      yield object('apps/v1', kind, one, {
        spec: { replicas: one.replicas, selector: one.selector, template: { spec } },
      });
  for (const one of itemsOf(recording, 'services'))
    yield object('v1', 'Service', one, { spec: { selector: one.selector } });
  for (const one of itemsOf(recording, 'claims'))
    yield object('v1', 'PersistentVolumeClaim', one, { spec: { volumeName: one.volume } });
  for (const one of itemsOf(recording, 'volumes'))
    yield object('v1', 'PersistentVolume', one, {
      spec: { local: {}, nodeAffinity: { required: { nodeSelectorTerms: one.nodeAffinity } } },
    });
  for (const one of itemsOf(recording, 'budgets')) yield object('policy/v1', 'PodDisruptionBudget', one, { spec: one });
  for (const one of itemsOf(recording, 'ingresses'))
    yield object('networking.k8s.io/v1', 'Ingress', one, { spec: { defaultBackend: { service: { name: one.name } } } });
}

export function writeKubectlOutput(recording: Recording, path: string): void {
  const file = openSync(path, 'w');
  let before = '{\n    "apiVersion": "v1",\n    "items": [\n';
  for (const item of objectsOf(recording)) {
    writeSync(file, before + JSON.stringify(item, null, 4).replace(/^/gm, ' '.repeat(8)));
    before = ',\n';
  }
  writeSync(file, '\n    ],\n    "kind": "List"\n}\n');
  closeSync(file);
}
