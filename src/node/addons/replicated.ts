// What add-ons with two replicas have in common.
import { createHash } from 'node:crypto';
import type { ClusterSpec } from '../../spec/types.ts';
import { deepMerge } from '../../spec/yaml/values.ts';
import type { KubeObject } from '../object.ts';

const COPIES = 2;
/** A replica leaves a lost node after 30 s, not after 5 min: everything else needs DNS to recover. */
export const NODE_FAILURE_TOLERATIONS = { operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 30 } as const;
export const LOST_NODE_TOLERATIONS: readonly object[] = [
  { key: 'node.kubernetes.io/not-ready', ...NODE_FAILURE_TOLERATIONS },
  { key: 'node.kubernetes.io/unreachable', ...NODE_FAILURE_TOLERATIONS },
];

/** The replica count: two, or one in a single-node cluster. */
export function replicaCount(spec: ClusterSpec): number {
  const nodes = spec.machines.filter(({ role }) => role === 'control-plane' || role === 'worker');
  return Math.min(COPIES, nodes.length);
}

/**
 * Never two on one machine, and if possible not in one zone. Required, because the first Ready node would otherwise
 * get both and keep them (kubeadm #1931).
 */
export function spreadReplicas(
  labels: Readonly<Record<string, string>>,
  exceptLabel?: string,
): Record<string, unknown> {
  const except = exceptLabel && { matchExpressions: [{ key: exceptLabel, operator: 'DoesNotExist' }] };
  const labelSelector = { matchLabels: labels, ...except };
  return {
    affinity: {
      podAntiAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: [{ labelSelector, topologyKey: 'kubernetes.io/hostname' }],
      },
    },
    topologySpreadConstraints: [
      { labelSelector, maxSkew: 1, topologyKey: 'topology.kubernetes.io/zone', whenUnsatisfiable: 'ScheduleAnyway' },
    ],
  };
}

/** As `spreadReplicas`, and if possible on one worker and one control plane: no pod moves without workers or quorum. */
export function spreadOverRoles(labels: Readonly<Record<string, string>>): Record<string, unknown> {
  const terms = ['worker', 'control-plane'].map((role) => ({
    weight: 100,
    podAffinityTerm: { labelSelector: { matchLabels: labels }, topologyKey: `node-role.kubernetes.io/${role}` },
  }));
  const podAntiAffinity = { preferredDuringSchedulingIgnoredDuringExecution: terms };
  return deepMerge(spreadReplicas(labels), { affinity: { podAntiAffinity } });
}

export function addonTolerations(
  { cloud }: Pick<ClusterSpec, 'cloud'>,
  onLostNode: readonly object[] = LOST_NODE_TOLERATIONS,
): readonly object[] {
  const key = 'node.cloudprovider.kubernetes.io/uninitialized';
  return [
    // The cloud controller manager needs DNS before it can remove this taint.
    ...(cloud?.provider === 'external' ? [{ key, operator: 'Exists', effect: 'NoSchedule' }] : []),
    { key: 'CriticalAddonsOnly', operator: 'Exists' },
    { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' },
    ...onLostNode,
  ];
}

/** Keeps one replica up during drains. A single replica gets no budget, because it could never be evicted. */
export function disruptionBudget(
  spec: ClusterSpec,
  name: string,
  labels: Readonly<Record<string, string>>,
  namespace = 'kube-system',
): readonly KubeObject[] {
  if (replicaCount(spec) < COPIES) return [];
  return [
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name, namespace, labels },
      spec: { minAvailable: 1, selector: { matchLabels: labels } },
    },
  ];
}

/** No surge: with two machines, a third replica could not be scheduled. */
export const NO_SURGE_STRATEGY = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } } as const;

/** A patch for upstream's probes, which report a pod as ready only after 10 s, and allow a busy node 1 s. */
export const PROMPT_PROBES = {
  livenessProbe: { initialDelaySeconds: 60, timeoutSeconds: 5 },
  readinessProbe: { initialDelaySeconds: null, periodSeconds: 2, timeoutSeconds: 2 },
} as const;

/**
 * Probes for a node's agent that serves `httpGet` only once it has reached the API. It may wait a day for that: each
 * restart during an outage would lengthen the kubelet's back-off. A hung process ignores SIGTERM.
 */
export function restartWhenHung(httpGet: object): object {
  return {
    startupProbe: { httpGet, periodSeconds: 1, failureThreshold: 86_400 },
    livenessProbe: {
      httpGet,
      periodSeconds: 10,
      timeoutSeconds: 5,
      failureThreshold: 4,
      terminationGracePeriodSeconds: 5,
    },
  };
}

/** Metadata of a pod template that replaces the pods when `config` changes. */
export function restartOn(config: string): { readonly annotations: Readonly<Record<string, string>> } {
  return { annotations: { 'quorate/config': createHash('sha256').update(config).digest('hex').slice(0, 16) } };
}
