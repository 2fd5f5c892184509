// Every add-on, in the order of the plan. A new add-on is an entry here; its images are in artifacts/addons/.

import { ADDON_FILES } from '../../artifacts/catalog.ts';
import { appliesIn } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Addon } from './addon.ts';
import { apiForwarder } from './api-forwarder.ts';
import { awsObjects } from './aws/index.ts';
import { bootstrapObjects } from './bootstrap.ts';
import { DRILL_NAMESPACE, defaultDenyPolicy, deniesByDefault } from './cilium/default-deny.ts';
import { clusterMesh } from './cilium/mesh.ts';
import { refuseHttpRules } from './cilium/refusals/admission.ts';
import { podNetworkOf } from './cni.ts';
import { corednsObjects, NODE_DNS } from './coredns.ts';
import { nodeWatch } from './eviction/node-watch.ts';
import { soleWriters } from './eviction/sole-writers.ts';
import { taintHold } from './eviction/taint-hold.ts';
import { FLANNEL_STANDBY } from './flannel/standby.ts';
import { gateway } from './gateway/gateway.ts';
import { kubeProxyObjects } from './kube-proxy.ts';
import { localPath } from './local-path/local-path.ts';
import { metallb } from './metallb/metallb.ts';
import { metricsServerObjects } from './metrics-server.ts';
import { alertmanagerSecret } from './monitoring/alertmanager.ts';
import { monitoringObjects } from './monitoring/index.ts';
import { MONITORING_NAMESPACE } from './monitoring/names.ts';
import { refusePolicies } from './refuse-policies.ts';
import { runtimeClasses } from './runtime-classes.ts';

const ADMISSION = 'admissionregistration.k8s.io/v1';
const CLUSTER_STEP = { id: 'cluster-objects', lane: 'cluster' };

/** Nodes become Ready once the network runs, so it has its own lane. */
export const networking: Addon = {
  id: 'networking',
  about: 'kube-proxy, and flannel or Cilium',
  setting: 'networking.cni',
  part: 'pod-network',
  images: [ADDON_FILES['kube-proxy'], ADDON_FILES.flannel, ADDON_FILES.cilium].flatMap(({ images }) => images),
  objects: (spec, { hasEnvoy, manualNodes = [] }) => [
    ...(ADDON_FILES['kube-proxy'].isWanted(spec) ? kubeProxyObjects(spec) : []),
    ...podNetworkOf(spec).objects(spec),
    ...(hasEnvoy === false ? refuseHttpRules() : []),
    ...(manualNodes.length === 0 ? [] : podNetworkOf(spec).manualNodeObjects(spec, manualNodes)),
  ],
  step: { id: 'network-objects', lane: 'network' },
  canWait: ({ metadata }) => metadata.name === FLANNEL_STANDBY,
  removable: (spec, { hasEnvoy }) => [
    ...podNetworkOf(spec).manualNodeObjects(spec, []),
    ...(hasEnvoy ? refuseHttpRules() : []),
  ],
  kinds: [
    [ADMISSION, 'ValidatingAdmissionPolicy'],
    [ADMISSION, 'ValidatingAdmissionPolicyBinding'],
  ],
};

const forwarder: Addon = {
  id: 'api-forwarder',
  about: 'A forwarder to the endpoint, on nodes that were joined by hand',
  setting: 'loadBalancer.nodeLocal',
  part: 'pod-network',
  isWanted: (spec) => spec.loadBalancer.nodeLocal === true,
  objects: (spec, { manualNodes = [] }) => (manualNodes.length === 0 ? [] : [apiForwarder(spec, manualNodes)]),
  step: { id: 'forwarder-objects', lane: 'network', after: 'node-balancers' },
  removable: (spec) => [apiForwarder(spec, [])],
};

export const dns: Addon = {
  id: 'dns',
  about: 'CoreDNS',
  part: 'dns',
  images: ['coredns'],
  objects: corednsObjects,
  removable: () => [NODE_DNS],
  step: CLUSTER_STEP,
  canWait: ({ kind }) => kind === NODE_DNS.kind,
};

const access: Addon = {
  id: 'access',
  about: "RBAC for joining nodes, and kubeadm's ConfigMaps",
  part: 'cluster-objects',
  objects: (spec, { caCertificate }) => bootstrapObjects(spec, caCertificate),
  step: CLUSTER_STEP,
};

const metrics: Addon = {
  id: 'metrics',
  about: 'metrics-server',
  part: 'addons',
  images: ADDON_FILES['metrics-server'].images,
  objects: metricsServerObjects,
  step: { id: 'metrics-objects', lane: 'serving-certificates', after: 'certificates' },
  kinds: [['apiregistration.k8s.io/v1', 'APIService']],
};

export const monitoring: Addon = {
  id: 'monitoring',
  about: 'Prometheus and Alertmanager',
  setting: 'monitoring.enabled',
  part: 'monitoring',
  ...ADDON_FILES.monitoring,
  objects: (spec, { alertmanagerConfig }) => monitoringObjects(spec, alertmanagerConfig),
  step: { id: 'monitoring-objects', lane: 'monitoring' },
  removable: (spec) => (spec.monitoring.enabled ? [] : [...monitoringObjects(spec), alertmanagerSecret('')]),
};

const cloud: Addon = {
  id: 'cloud',
  about: "AWS's cloud controller manager and EBS driver",
  setting: 'cloud.provider',
  part: 'addons',
  isWanted: (spec) => spec.cloud?.provider === 'aws',
  objects: awsObjects,
  step: { id: 'cloud-objects', lane: 'cloud' },
  removable: (spec) => awsObjects({ ...spec, cloud: { provider: 'aws' } }),
  kinds: [
    ['storage.k8s.io/v1', 'CSIDriver'],
    ['storage.k8s.io/v1', 'StorageClass'],
  ],
};

const policies: Addon = {
  id: 'policies',
  about: 'A policy that denies connections by default',
  setting: 'security.networkPolicy',
  part: 'pod-network',
  isWanted: deniesByDefault,
  objects: (spec) => [defaultDenyPolicy(exemptNamespaces(spec))],
  step: { id: 'policy-objects', lane: 'network', after: 'pod-network' },
  removable: () => [defaultDenyPolicy([])],
  kinds: [['cilium.io/v2', 'CiliumClusterwideNetworkPolicy']],
};

export const ADDONS: readonly Addon[] = [
  forwarder,
  networking,
  clusterMesh,
  dns,
  access,
  nodeWatch,
  taintHold,
  soleWriters,
  refusePolicies,
  metrics,
  monitoring,
  cloud,
  metallb,
  localPath,
  gateway,
  runtimeClasses,
  policies,
];

/** The add-ons that the cluster has. */
export function addonsOf(spec: ClusterSpec): readonly Addon[] {
  return ADDONS.filter(appliesIn(spec)).filter(({ isWanted }) => isWanted?.(spec) ?? true);
}

/** Namespaces whose pods keep their connections when the cluster denies connections by default. */
export function exemptNamespaces(spec: ClusterSpec): readonly string[] {
  const own = addonsOf(spec).flatMap(({ namespace }) => namespace ?? []);
  const listed = spec.security?.networkPolicy?.exemptNamespaces ?? [];
  return [...new Set(['kube-system', MONITORING_NAMESPACE, DRILL_NAMESPACE, ...own, ...listed])];
}

/** The ports of nodes on which the cluster's add-ons listen. */
export function addonPorts(spec: ClusterSpec, protocol: 'tcp' | 'udp'): readonly number[] {
  return addonsOf(spec).flatMap(({ ports }) => ports?.[protocol] ?? []);
}
