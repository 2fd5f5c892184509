// The AWS cloud controller manager: load balancers for Services, and nodes whose instance is gone.
import type { ClusterSpec } from '../../../spec/types.ts';
import { parseVersion } from '../../../spec/versions/versions.ts';
import type { KubeObject } from '../../object.ts';
import { clusterRole, clusterRoleBinding, roleBinding, type Subject, serviceAccount } from '../rbac.ts';
import { CONTROL_PLANE_PLACEMENT, NAMESPACE, RESTRICTED_SECURITY_CONTEXT, workload } from './placement.ts';

const NAME = 'aws-cloud-controller-manager';
const SUBJECT: Subject = { kind: 'ServiceAccount', name: NAME, namespace: NAMESPACE };
const PORT = 10_258;
/** By Kubernetes minor version. Many git tags have no image, so use only tags that other projects deploy. */
const VERSIONS: Readonly<Record<number, string>> = { 34: 'v1.34.0', 35: 'v1.35.2', 36: 'v1.36.1', 37: 'v1.37.0' };

export function controllerManagerObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    serviceAccount(NAMESPACE, NAME),
    clusterRole(`system:${NAME}`, [
      { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list', 'watch', 'update', 'patch', 'delete'] },
      { apiGroups: [''], resources: ['services'], verbs: ['get', 'list', 'watch', 'update', 'patch'] },
      { apiGroups: [''], resources: ['nodes/status', 'services/status'], verbs: ['update', 'patch'] },
      { apiGroups: [''], resources: ['events'], verbs: ['create', 'update', 'patch'] },
      { apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs: ['get', 'create', 'update'] },
    ]),
    clusterRoleBinding(`system:${NAME}`, `system:${NAME}`, SUBJECT),
    roleBinding(NAMESPACE, `${NAME}-authentication-reader`, 'extension-apiserver-authentication-reader', [SUBJECT]),
    workload(
      'DaemonSet',
      NAME,
      {},
      { ...CONTROL_PLANE_PLACEMENT, serviceAccountName: NAME, containers: [container(spec)] },
    ),
  ];
}

function container({ name, kubernetesVersion }: ClusterSpec): object {
  const version = VERSIONS[parseVersion(kubernetesVersion)?.minor ?? 0] ?? VERSIONS[37];
  const probe = { httpGet: { host: '127.0.0.1', path: '/healthz', port: PORT, scheme: 'HTTPS' }, timeoutSeconds: 15 };
  return {
    name: NAME,
    image: `registry.k8s.io/provider-aws/cloud-controller-manager:${version}`,
    imagePullPolicy: 'IfNotPresent',
    args: [
      '--cloud-provider=aws',
      `--cluster-name=${name}`,
      // quorate sets provider IDs and zones itself. cloud-node-controller would add host names that no certificate has.
      '--controllers=*,-cloud-node-controller',
      '--configure-cloud-routes=false',
      '--bind-address=127.0.0.1',
      `--secure-port=${PORT}`,
    ],
    livenessProbe: { ...probe, initialDelaySeconds: 20, periodSeconds: 10, failureThreshold: 8 },
    resources: { requests: { cpu: '20m', memory: '60Mi' } },
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
}
