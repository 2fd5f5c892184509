import type { KubeObject } from '../../object.ts';
import { NODE_FAILURE_TOLERATIONS } from '../replicated.ts';

export const NAMESPACE = 'kube-system';

/**
 * Control planes have the instance profile with the permissions. Its credentials come from the metadata service, which
 * only pods in the host's network reach: the hop limit of the instances is 1.
 */
export const CONTROL_PLANE_PLACEMENT = {
  hostNetwork: true,
  nodeSelector: { 'node-role.kubernetes.io/control-plane': 'true' },
  priorityClassName: 'system-cluster-critical',
  tolerations: [
    { key: 'CriticalAddonsOnly', operator: 'Exists' },
    { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' },
    { key: 'node.kubernetes.io/not-ready', ...NODE_FAILURE_TOLERATIONS },
    { key: 'node.kubernetes.io/unreachable', ...NODE_FAILURE_TOLERATIONS },
  ],
} as const;

export const RESTRICTED_SECURITY_CONTEXT = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  readOnlyRootFilesystem: true,
  seccompProfile: { type: 'RuntimeDefault' },
} as const;

export function workload(kind: 'DaemonSet' | 'Deployment', name: string, spec: object, pod: object): KubeObject {
  const labels = { 'k8s-app': name };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name, namespace: NAMESPACE, labels },
    spec: { ...spec, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  };
}
