// Cilium's operator: creates its custom resources, and removes identities and endpoints that nothing uses.

import { imageReference } from '../../../artifacts/catalog.ts';
import { CILIUM_OPERATOR_PROBE_PORT } from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import {
  disruptionBudget,
  NO_SURGE_STRATEGY,
  NODE_FAILURE_TOLERATIONS,
  replicaCount,
  spreadReplicas,
} from '../replicated.ts';
import { CONFIG_DIR, CONFIG_NAME, configChecksumAnnotation, environment } from './config.ts';

const NAME = 'cilium-operator';
const LABELS = { 'io.cilium/app': 'operator', name: NAME };

export function operatorObjects(spec: ClusterSpec, namespace: string): readonly KubeObject[] {
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: NAME, namespace, labels: LABELS },
      spec: {
        replicas: replicaCount(spec),
        selector: { matchLabels: LABELS },
        strategy: NO_SURGE_STRATEGY,
        template: { metadata: { labels: LABELS, ...configChecksumAnnotation(spec) }, spec: podSpec(spec) },
      },
    },
    ...disruptionBudget(spec, NAME, LABELS, namespace),
  ];
}

function podSpec(spec: ClusterSpec): object {
  const probe = {
    httpGet: { host: '127.0.0.1', path: '/healthz', port: CILIUM_OPERATOR_PROBE_PORT },
    timeoutSeconds: 3,
  };
  return {
    ...spreadReplicas(LABELS),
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
    tolerations: [
      { operator: 'Exists', effect: 'NoSchedule' },
      { key: 'CriticalAddonsOnly', operator: 'Exists' },
      // Nodes become Ready only after the operator has created the agents' CRDs.
      { key: 'node.kubernetes.io/not-ready', operator: 'Exists' },
      { key: 'node.kubernetes.io/unreachable', ...NODE_FAILURE_TOLERATIONS },
    ],
    volumes: [{ name: 'config', configMap: { name: CONFIG_NAME } }],
  };
}
