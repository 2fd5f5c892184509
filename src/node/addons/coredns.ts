// CoreDNS, as kubeadm deploys it, but never with both replicas on one machine.
import { imageReference } from '../../artifacts/catalog.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { http2KeepaliveEnv } from '../failover.ts';
import type { KubeObject } from '../object.ts';
import { corefile, dnsSettings } from './corefile.ts';
import { clusterRole, clusterRoleBinding, configMap, serviceAccount } from './rbac.ts';
import {
  addonTolerations,
  disruptionBudget,
  NO_SURGE_STRATEGY,
  replicaCount,
  restartOn,
  spreadReplicas,
} from './replicated.ts';

const NAMESPACE = 'kube-system';
const LABELS = { 'k8s-app': 'kube-dns' };
const NODE_LABEL = 'quorate/node-dns';

export const NODE_DNS = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'coredns-node', namespace: NAMESPACE, labels: { ...LABELS, [NODE_LABEL]: 'true' } },
} as const;

/** A resolver repeats a query from the same port, so to the same dead pod. A pod on its own node dies with it. */
function hasNodeDns(spec: ClusterSpec): boolean {
  return spec.applicationFailover === 'fast' && replicaCount(spec) > 1;
}

export function corednsObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    serviceAccount(NAMESPACE, 'coredns'),
    clusterRole('system:coredns', [
      { apiGroups: [''], resources: ['endpoints', 'services', 'pods', 'namespaces'], verbs: ['list', 'watch'] },
      { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['list', 'watch'] },
    ]),
    clusterRoleBinding('system:coredns', 'system:coredns', {
      kind: 'ServiceAccount',
      name: 'coredns',
      namespace: NAMESPACE,
    }),
    configMap(NAMESPACE, 'coredns', { Corefile: corefile(spec) }),
    deployment(spec),
    ...(hasNodeDns(spec) ? [daemonSet(spec)] : []),
    ...disruptionBudget(spec, 'coredns', LABELS),
    service(spec),
  ];
}

function deployment(spec: ClusterSpec): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'coredns', namespace: NAMESPACE, labels: LABELS },
    spec: {
      replicas: replicaCount(spec),
      selector: { matchLabels: LABELS },
      strategy: NO_SURGE_STRATEGY,
      template: podTemplate(spec, LABELS, addonTolerations(spec), {
        ...spreadReplicas(LABELS, hasNodeDns(spec) ? NODE_LABEL : undefined),
        containers: [container(spec, { cpu: '100m', memory: '70Mi' })],
      }),
    },
  };
}

/** The Deployment stays beside it: kubeadm reads it, and it serves while the DaemonSet comes or goes. */
function daemonSet(spec: ClusterSpec): KubeObject {
  const { labels } = NODE_DNS.metadata;
  return {
    ...NODE_DNS,
    spec: {
      selector: { matchLabels: labels },
      // A node without its own pod uses the others.
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: '34%' } },
      template: podTemplate(spec, labels, [{ operator: 'Exists' }], {
        containers: [container(spec, { cpu: '50m', memory: '30Mi' })],
      }),
    },
  };
}

const TRIAL_LABEL = 'quorate/dns-trial';
const TRIAL_ANNOTATION = 'quorate/corefile';
const TRIAL_SECONDS = 600;

export const DNS_TRIAL = { namespace: NAMESPACE, labelSelector: TRIAL_LABEL } as const;

/** No Service selects it. It has neither requests nor priority, so that it displaces no pod on a full node. */
export function trialPod(spec: ClusterSpec, nodeName: string): object {
  const fieldRef = { fieldPath: `metadata.annotations['${TRIAL_ANNOTATION}']` };
  return {
    metadata: {
      generateName: 'coredns-trial-',
      namespace: NAMESPACE,
      labels: { [TRIAL_LABEL]: 'true' },
      annotations: { [TRIAL_ANNOTATION]: corefile(spec) },
    },
    spec: {
      nodeName,
      containers: [{ ...container(spec, { memory: '0' }), terminationMessagePolicy: 'FallbackToLogsOnError' }],
      restartPolicy: 'Never',
      activeDeadlineSeconds: Math.ceil(TRIAL_SECONDS * (spec.timeFactor ?? 1)),
      terminationGracePeriodSeconds: 1,
      dnsPolicy: 'Default',
      serviceAccountName: 'coredns',
      tolerations: [{ operator: 'Exists' }],
      volumes: [{ name: 'config-volume', downwardAPI: { items: [{ path: 'Corefile', fieldRef }] } }],
    },
  };
}

function podTemplate(spec: ClusterSpec, labels: object, tolerations: readonly object[], pod: object): object {
  return {
    // CoreDNS would reload the file by itself, but only after up to two minutes.
    metadata: { labels, ...(spec.dns && restartOn(dnsSettings(spec))) },
    spec: {
      ...pod,
      dnsPolicy: 'Default',
      nodeSelector: { 'kubernetes.io/os': 'linux' },
      priorityClassName: 'system-cluster-critical',
      serviceAccountName: 'coredns',
      tolerations,
      volumes: [
        { name: 'config-volume', configMap: { name: 'coredns', items: [{ key: 'Corefile', path: 'Corefile' }] } },
      ],
    },
  };
}

function container(spec: ClusterSpec, requests: object): object {
  return {
    name: 'coredns',
    image: imageReference('coredns', spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    args: ['-conf', '/etc/coredns/Corefile'],
    env: http2KeepaliveEnv(),
    ports: [
      { name: 'dns', containerPort: 53, protocol: 'UDP' },
      { name: 'dns-tcp', containerPort: 53, protocol: 'TCP' },
      { name: 'metrics', containerPort: 9153, protocol: 'TCP' },
      { name: 'liveness-probe', containerPort: 8080, protocol: 'TCP' },
      { name: 'readiness-probe', containerPort: 8181, protocol: 'TCP' },
    ],
    livenessProbe: {
      httpGet: { path: '/health', port: 'liveness-probe', scheme: 'HTTP' },
      initialDelaySeconds: 60,
      timeoutSeconds: 5,
      failureThreshold: 5,
    },
    readinessProbe: {
      httpGet: { path: '/ready', port: 'readiness-probe', scheme: 'HTTP' },
      // kubeadm: every 10 s.
      periodSeconds: 2,
    },
    resources: { limits: { memory: '170Mi' }, requests },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { add: ['NET_BIND_SERVICE'], drop: ['ALL'] },
      readOnlyRootFilesystem: true,
    },
    volumeMounts: [{ name: 'config-volume', mountPath: '/etc/coredns', readOnly: true }],
  };
}

function service(spec: ClusterSpec): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: {
      name: 'kube-dns',
      namespace: NAMESPACE,
      annotations: { 'prometheus.io/port': '9153', 'prometheus.io/scrape': 'true' },
      labels: { ...LABELS, 'kubernetes.io/cluster-service': 'true', 'kubernetes.io/name': 'CoreDNS' },
    },
    spec: {
      clusterIP: spec.networking.dnsServiceIP,
      ...(hasNodeDns(spec) && { trafficDistribution: 'PreferSameNode' }),
      selector: LABELS,
      ports: [
        { name: 'dns', port: 53, protocol: 'UDP', targetPort: 53 },
        { name: 'dns-tcp', port: 53, protocol: 'TCP', targetPort: 53 },
        { name: 'metrics', port: 9153, protocol: 'TCP', targetPort: 9153 },
      ],
    },
  };
}
