// What kubelets, controllers and the scheduler write to the API by themselves.

import { POD_DIGEST_ANNOTATION } from '../../../src/node/control-plane/static-pod.ts';
import { KUBELET_SERVER_LINK } from '../../../src/pki/names.ts';
import { type Host, STATIC_PODS } from './host.ts';
import type { Json, Objects } from './objects.ts';

const CA = '/etc/kubernetes/pki/ca.crt';
const UNSCHEDULABLE = {
  phase: 'Pending',
  conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }],
};

export function runControllers(objects: Objects, hosts: readonly Host[]): void {
  for (const host of hosts) reportNode(objects, host);
  const nodes = objects.ofKind('Node');
  const kubelets = hosts.filter((host) => host.serves('kubelet')).map(({ spec }) => spec.name);
  const isGone = ({ spec }: Json) => spec.nodeName && !nodes.some(({ metadata }) => metadata.name === spec.nodeName);
  objects.delete(...objects.ofKind('Pod').filter(isGone));
  for (const workload of [...objects.ofKind('DaemonSet'), ...objects.ofKind('Deployment')])
    runWorkload(objects, workload, nodes, kubelets);
  for (const name of ['kube-controller-manager', 'kube-scheduler']) {
    const leader = hosts.find((host) => host.serves(name));
    if (leader !== undefined) renewLease(objects, 'kube-system', name, `${leader.spec.name}_1`);
  }
  const bundle = hosts.find((host) => host.serves('kube-controller-manager'))?.read(CA);
  for (const { metadata } of bundle === undefined ? [] : objects.ofKind('Namespace'))
    ensure(objects, 'v1', 'ConfigMap', metadata.name, 'kube-root-ca.crt').data = { 'ca.crt': bundle };
  const slice = ensure(objects, 'discovery.k8s.io/v1', 'EndpointSlice', 'default', 'kubernetes');
  slice.metadata.labels = { 'kubernetes.io/service-name': 'kubernetes' };
  slice.endpoints = hosts.flatMap((host) => (host.serves('kube-apiserver') ? { addresses: [host.spec.address] } : []));
}

function ensure(objects: Objects, apiVersion: string, kind: string, namespace: string | undefined, name: string): Json {
  const found = objects.ofKind(kind).find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
  return found ?? objects.add({ apiVersion, kind, metadata: { name, namespace }, spec: {} });
}

function renewLease(objects: Objects, namespace: string, name: string, holderIdentity: string): void {
  const spec = { holderIdentity, leaseDurationSeconds: 15, renewTime: new Date().toISOString() };
  ensure(objects, 'coordination.k8s.io/v1', 'Lease', namespace, name).spec = spec;
}

const readyIf = (isReady: boolean) => [{ type: 'Ready', status: isReady ? 'True' : 'False' }];

function podStatus(isReady: boolean): Json {
  const state = { running: {} };
  const containerStatuses = [{ name: 'main', ready: isReady, restartCount: 0, state }];
  return { phase: 'Running', conditions: readyIf(isReady), containerStatuses };
}

function reportNode(objects: Objects, host: Host): void {
  const { name, address } = host.spec;
  if (!host.serves('kubelet')) {
    Object.assign(objects.get('Node', name)?.status ?? {}, { conditions: readyIf(false) });
    return;
  }
  const node = ensure(objects, 'v1', 'Node', undefined, name);
  node.metadata.annotations ??= { 'flannel.alpha.coreos.com/backend-data': '{}' };
  node.spec.podCIDR ??= `10.42.${address.split('.')[3]}.0/24`;
  node.status = {
    conditions: readyIf(true),
    addresses: [{ type: 'InternalIP', address }],
    allocatable: { cpu: '8', memory: '32Gi', pods: '110' },
    nodeInfo: { kubeletVersion: `v${host.versionOf('kubelet')}`, bootID: host.bootId },
  };
  renewLease(objects, 'kube-node-lease', name, name);
  // Any certificate that the signing CA has signed.
  const [signing] = host.read(CA)?.match(/^-----BEGIN[\s\S]+?-----END.*\n/) ?? [];
  if (signing && !host.files.has(KUBELET_SERVER_LINK.path)) {
    host.write(KUBELET_SERVER_LINK.path, signing);
    Object.assign(ensure(objects, 'certificates.k8s.io/v1', 'CertificateSigningRequest', undefined, name), {
      spec: { signerName: 'kubernetes.io/kubelet-serving', username: `system:node:${name}` },
      status: { conditions: [{ type: 'Approved' }], certificate: btoa(signing) },
    });
  }
  for (const component of STATIC_PODS) {
    const { source } = host.state.processes[component] ?? {};
    const pod = ensure(objects, 'v1', 'Pod', 'kube-system', `${component}-${name}`);
    const digest = new RegExp(`${POD_DIGEST_ANNOTATION}: "?(\\w+)`).exec(source ?? '')?.[1];
    pod.metadata.labels = { component, tier: 'control-plane' };
    pod.metadata.annotations = { 'kubernetes.io/config.mirror': 'mirror', [POD_DIGEST_ANNOTATION]: digest };
    Object.assign(pod, { spec: { nodeName: name, containers: [] }, status: podStatus(host.serves(component)) });
    if (source === undefined) objects.delete(pod);
  }
}

/** Replicas repel each other. A pod that finds no schedulable node stays Pending. */
function runWorkload(objects: Objects, workload: Json, nodes: readonly Json[], kubelets: readonly string[]): void {
  const { apiVersion, kind, metadata, spec } = workload;
  const names = nodes.map((node) => node.metadata.name as string);
  const open = names.filter((name, index) => !nodes[index]?.spec.unschedulable && kubelets.includes(name));
  const slots = kind === 'DaemonSet' ? names : Array.from({ length: spec.replicas ?? 1 }, (_, index) => `${index}`);
  const ownerReferences = [{ apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true }];
  const hasPodOn = (node: string) =>
    objects
      .ofKind('Pod')
      .some((pod) => pod.spec.nodeName === node && pod.metadata.ownerReferences?.[0].uid === metadata.uid);
  const pods = slots.map((slot) => {
    const pod = ensure(objects, 'v1', 'Pod', metadata.namespace, `${metadata.name}-${slot}`);
    if (pod.status === undefined) pod.metadata.uid += `-${Date.now()}`;
    const nodeName = pod.spec.nodeName ?? (kind === 'DaemonSet' ? slot : open.find((node) => !hasPodOn(node)));
    Object.assign(pod.metadata, spec.template.metadata, { ownerReferences });
    pod.spec = { ...spec.template.spec, nodeName };
    pod.status = nodeName ? podStatus(kubelets.includes(nodeName)) : UNSCHEDULABLE;
    return pod;
  });
  const [all, ready] = [pods.length, pods.filter((pod) => kubelets.includes(pod.spec.nodeName)).length];
  workload.status =
    kind === 'DaemonSet'
      ? { desiredNumberScheduled: all, updatedNumberScheduled: all, numberReady: ready, numberAvailable: ready }
      : { replicas: all, updatedReplicas: all, readyReplicas: ready, availableReplicas: ready };
}
