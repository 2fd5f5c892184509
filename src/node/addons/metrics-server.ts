// metrics-server for `kubectl top`: upstream's high-availability manifest, but it verifies the kubelets'
// certificates.
import { imageReference } from '../../artifacts/catalog.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { http2KeepaliveEnv } from '../failover.ts';
import type { KubeObject } from '../object.ts';
import { clusterRole, clusterRoleBinding, roleBinding, type Subject, serviceAccount } from './rbac.ts';
import { addonTolerations, disruptionBudget, NO_SURGE_STRATEGY, replicaCount, spreadReplicas } from './replicated.ts';

const NAMESPACE = 'kube-system';
const NAME = 'metrics-server';
const LABELS = { 'k8s-app': NAME };
const PORT = 10250;
const SUBJECT: Subject = { kind: 'ServiceAccount', name: NAME, namespace: NAMESPACE };

export function metricsServerObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    serviceAccount(NAMESPACE, NAME),
    ...rbacObjects(),
    deployment(spec),
    ...disruptionBudget(spec, NAME, LABELS),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: NAME, namespace: NAMESPACE, labels: LABELS },
      spec: {
        selector: LABELS,
        ports: [{ name: 'https', port: 443, protocol: 'TCP', targetPort: 'https', appProtocol: 'https' }],
      },
    },
    {
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: 'v1beta1.metrics.k8s.io', labels: LABELS },
      spec: {
        group: 'metrics.k8s.io',
        version: 'v1beta1',
        groupPriorityMinimum: 100,
        versionPriority: 100,
        // As upstream: metrics-server uses a self-signed certificate.
        insecureSkipTLSVerify: true,
        service: { name: NAME, namespace: NAMESPACE },
      },
    },
  ];
}

function rbacObjects(): readonly KubeObject[] {
  const aggregate = (role: string) => [`rbac.authorization.k8s.io/aggregate-to-${role}`, 'true'];
  return [
    clusterRole(
      'system:aggregated-metrics-reader',
      [{ apiGroups: ['metrics.k8s.io'], resources: ['pods', 'nodes'], verbs: ['get', 'list', 'watch'] }],
      { ...LABELS, ...Object.fromEntries(['view', 'edit', 'admin'].map(aggregate)) },
    ),
    clusterRole('system:metrics-server', [
      { apiGroups: [''], resources: ['nodes/metrics'], verbs: ['get'] },
      { apiGroups: [''], resources: ['pods', 'nodes'], verbs: ['get', 'list', 'watch'] },
    ]),
    clusterRoleBinding('system:metrics-server', 'system:metrics-server', SUBJECT),
    clusterRoleBinding('metrics-server:system:auth-delegator', 'system:auth-delegator', SUBJECT),
    roleBinding(NAMESPACE, 'metrics-server-auth-reader', 'extension-apiserver-authentication-reader', [SUBJECT]),
  ];
}

function deployment(spec: ClusterSpec): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: NAME, namespace: NAMESPACE, labels: LABELS },
    spec: {
      replicas: replicaCount(spec),
      selector: { matchLabels: LABELS },
      strategy: NO_SURGE_STRATEGY,
      template: {
        metadata: { labels: LABELS },
        spec: {
          ...spreadReplicas(LABELS),
          containers: [container(spec)],
          nodeSelector: { 'kubernetes.io/os': 'linux' },
          priorityClassName: 'system-cluster-critical',
          serviceAccountName: NAME,
          tolerations: addonTolerations(spec),
          // It does not sync its certificate, and never starts again if a power cut leaves the file empty.
          volumes: [{ name: 'tmp-dir', emptyDir: { medium: 'Memory', sizeLimit: '16Mi' } }],
        },
      },
    },
  };
}

function container(spec: ClusterSpec): object {
  const probe = (path: string) => ({ httpGet: { path, port: 'https', scheme: 'HTTPS' }, failureThreshold: 3 });
  return {
    name: NAME,
    image: imageReference('metrics-server', spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    args: [
      '--cert-dir=/tmp',
      `--secure-port=${PORT}`,
      '--kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname',
      '--kubelet-use-node-status-port',
      '--kubelet-certificate-authority=/var/run/secrets/kubernetes.io/serviceaccount/ca.crt',
      '--metric-resolution=10s',
      // metrics-server refuses to start unless this is below the resolution.
      '--kubelet-request-timeout=5s',
    ],
    env: http2KeepaliveEnv(),
    ports: [{ name: 'https', containerPort: PORT, protocol: 'TCP' }],
    livenessProbe: { ...probe('/livez'), initialDelaySeconds: 10, periodSeconds: 10 },
    // It is ready after its second scrape. A startup probe notices that sooner, and costs nothing afterwards.
    startupProbe: { ...probe('/readyz'), initialDelaySeconds: 5, periodSeconds: 1, failureThreshold: 600 },
    readinessProbe: { ...probe('/readyz'), periodSeconds: 5 },
    // No limit, as upstream: its memory grows with the nodes and pods.
    resources: { requests: { cpu: '50m', memory: '100Mi' } },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      readOnlyRootFilesystem: true,
      runAsNonRoot: true,
      runAsUser: 1000,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumeMounts: [{ name: 'tmp-dir', mountPath: '/tmp' }],
  };
}
