// Pods read their configuration and get their token when they start, so a restored object needs new pods.
import type { ObjectName } from '../../../node/addons/addon.ts';
import { MANAGED_SELECTOR } from '../../kube/addons.ts';
import type { V1PodSpec } from '../../kube/api-types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { restartFor, type Workload } from '../../pods/stale-pods.ts';

/** quorate's workloads that use one of these ConfigMaps, Secrets or ServiceAccounts. */
export async function readersOf(kube: KubeClient, objects: readonly ObjectName[]): Promise<readonly Workload[]> {
  if (objects.length === 0) return [];
  const readers: Workload[] = [];
  for (const kind of ['DaemonSet', 'Deployment'] as const) {
    for (const { metadata, spec } of (await kube.list(kind, { labelSelector: MANAGED_SELECTOR })).items) {
      const { name = '', namespace = '' } = metadata ?? {};
      const used = namesUsedBy(spec?.template?.spec);
      if (objects.some((one) => one.metadata.namespace === namespace && used[one.kind]?.includes(one.metadata.name)))
        readers.push({ kind, namespace, name });
    }
  }
  return readers;
}

/** By kind. */
function namesUsedBy(pod: Partial<V1PodSpec> = {}): Readonly<Record<string, readonly (string | undefined)[]>> {
  const { volumes = [], containers = [], initContainers = [] } = pod;
  const sources = volumes.flatMap(({ projected }) => projected?.sources ?? []);
  const variables = [...initContainers, ...containers].flatMap(({ env = [] }) => env);
  return {
    ServiceAccount: [pod.serviceAccountName],
    ConfigMap: [
      ...[...volumes, ...sources].map(({ configMap }) => configMap?.name),
      ...variables.map(({ valueFrom }) => valueFrom?.configMapKeyRef?.name),
    ],
    Secret: [
      ...volumes.map(({ secret }) => secret?.secretName),
      ...sources.map(({ secret }) => secret?.name),
      ...variables.map(({ valueFrom }) => valueFrom?.secretKeyRef?.name),
    ],
  };
}

/** Starts their rolling restarts. */
export async function restartWorkloads(kube: KubeClient, workloads: readonly Workload[]): Promise<void> {
  const reason = { annotation: 'quorate/restored-at', value: new Date().toISOString(), what: 'the restored objects' };
  for (const workload of workloads) await restartFor(kube, workload, reason);
}
