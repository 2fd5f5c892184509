// Cilium's operator: creates its custom resources, and removes identities and endpoints that nothing uses.

import { imageReference } from '../../../artifacts/catalog.ts';
import { CILIUM_OPERATOR_PROBE_PORT } from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import {
  addonTolerations,
  disruptionBudget,
  NO_SURGE_STRATEGY,
  NODE_FAILURE_TOLERATIONS,
  replicaCount,
  spreadReplicas,
} from '../replicated.ts';
import { CONFIG_DIR, CONFIG_NAME, configChecksumAnnotation, environment } from './config.ts';

const NAME = 'cilium-operator';

export const OPERATOR = { namespace: 'kube-system', name: NAME } as const;
export const OPERATOR_LABELS = { 'io.cilium/app': 'operator', name: NAME } as const;

/** For the pod that `up` binds to a node that is not Ready (cluster/cilium/operator-pods.ts). */
const STAYS_UNTIL_READY = { key: 'node.kubernetes.io/not-ready', operator: 'Exists', effect: 'NoExecute' } as const;
const LEAVES_WHEN_UNREACHABLE = { key: 'node.kubernetes.io/unreachable', ...NODE_FAILURE_TOLERATIONS } as const;

export function operatorObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [operatorDeployment(spec), ...disruptionBudget(spec, NAME, OPERATOR_LABELS, OPERATOR.namespace)];
}

export function operatorDeployment(spec: ClusterSpec): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: NAME, namespace: OPERATOR.namespace, labels: OPERATOR_LABELS },
    spec: {
      replicas: replicaCount(spec),
      selector: { matchLabels: OPERATOR_LABELS },
      strategy: NO_SURGE_STRATEGY,
      template: { metadata: { labels: OPERATOR_LABELS, ...configChecksumAnnotation(spec) }, spec: podSpec(spec) },
    },
  };
}

function podSpec(spec: ClusterSpec): object {
  const probe = {
    httpGet: { host: '127.0.0.1', path: '/healthz', port: CILIUM_OPERATOR_PROBE_PORT },
    timeoutSeconds: 3,
  };
  return {
    ...spreadReplicas(OPERATOR_LABELS),
    containers: [
      {
        name: NAME,
        image: imageReference('cilium-operator', spec.kubernetesVersion),
        imagePullPolicy: 'IfNotPresent',
        command: ['cilium-operator-generic'],
        args: [`--config-dir=${CONFIG_DIR}`],
        env: environment(spec),
        livenessProbe: { ...probe, initialDelaySeconds: 60, periodSeconds: 10 },
        readinessProbe: { ...probe, periodSeconds: 5, failureThreshold: 5 },
        resources: { requests: { cpu: '20m', memory: '60Mi' } },
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        terminationMessagePolicy: 'FallbackToLogsOnError',
        volumeMounts: [{ name: 'config', mountPath: CONFIG_DIR, readOnly: true }],
      },
    ],
    // Nodes have no pod network until the operator has run.
    hostNetwork: true,
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    priorityClassName: 'system-cluster-critical',
    serviceAccountName: NAME,
    // No toleration for not-ready:NoSchedule: a node that shuts down has that taint, and fails every pod that it gets.
    tolerations: addonTolerations(spec, [STAYS_UNTIL_READY, LEAVES_WHEN_UNREACHABLE]),
    volumes: [{ name: 'config', configMap: { name: CONFIG_NAME } }],
  };
}
