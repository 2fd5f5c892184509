// Everything that `quorate assess` reads from the API. Requests, the ClusterRole and --from all follow this table.

import type { KubernetesObject, V1Pod } from '../../cluster/kube/api-types.ts';
import { NOT_ENDED } from '../../cluster/pods/pods.ts';
import { messageOf } from '../../core/errors.ts';
import type { Kind, Kinds, Recording } from '../recording.ts';
import { linkCalls, noteCandidates } from './calls.ts';
import * as objects from './objects.ts';
import { recordPod } from './pod.ts';
import { checked, ITEMS } from './schema.ts';

export interface Source {
  /** Several sources can fill one kind of the recording. */
  readonly into: Kind;
  readonly kind: string;
  readonly group: string;
  readonly resource: string;
  readonly record: (object: never, kind: string) => Kinds[Kind][];
  /** Tried in this order. */
  readonly versions: readonly string[];
  readonly isClusterWide?: boolean;
  /** Defined by a CRD that a cluster may lack. */
  readonly isOptional?: boolean;
  /** Lets the server leave out what `record` would drop. */
  readonly query?: Readonly<Record<string, string>>;
  /** Only these objects are read, one by one. */
  readonly only?: typeof objects.CONFIG_MAPS;
}

function source<K extends Kind>(
  into: K,
  kind: string,
  name: string,
  record: (object: never, kind: string) => Kinds[K][],
  more: Partial<Source> = {},
): Source {
  const [resource = '', ...group] = name.split('.');
  return { into, kind, resource, group: group.join('.'), record, versions: ['v1'], ...more };
}

const CLUSTER_WIDE = { isClusterWide: true };

export const SOURCES: readonly Source[] = [
  source('nodes', 'Node', 'nodes', objects.recordNode, CLUSTER_WIDE),
  source('pods', 'Pod', 'pods', recordPod, {
    query: NOT_ENDED,
  }),
  source('namespaces', 'Namespace', 'namespaces', objects.recordNamespace, CLUSTER_WIDE),
  source('services', 'Service', 'services', objects.recordService),
  source('claims', 'PersistentVolumeClaim', 'persistentvolumeclaims', objects.recordClaim),
  source('volumes', 'PersistentVolume', 'persistentvolumes', objects.recordVolume, CLUSTER_WIDE),
  source('deployments', 'Deployment', 'deployments.apps', objects.recordWorkload),
  source('replicaSets', 'ReplicaSet', 'replicasets.apps', objects.recordReplicaSet),
  source('statefulSets', 'StatefulSet', 'statefulsets.apps', objects.recordWorkload),
  source('daemonSets', 'DaemonSet', 'daemonsets.apps', objects.recordWorkload),
  source('cronJobs', 'CronJob', 'cronjobs.batch', objects.recordCronJob),
  source('endpointSlices', 'EndpointSlice', 'endpointslices.discovery.k8s.io', objects.recordEndpointSlice, {
    query: { labelSelector: 'kubernetes.io/service-name=kubernetes' },
  }),
  source('ingresses', 'Ingress', 'ingresses.networking.k8s.io', objects.recordIngress),
  source('budgets', 'PodDisruptionBudget', 'poddisruptionbudgets.policy', objects.recordBudget),
  source('autoscalers', 'HorizontalPodAutoscaler', 'horizontalpodautoscalers.autoscaling', objects.recordAutoscaler),
  source('quotas', 'ResourceQuota', 'resourcequotas', objects.recordQuota),
  source('csiDrivers', 'CSIDriver', 'csidrivers.storage.k8s.io', objects.recordCsiDriver, CLUSTER_WIDE),
  ...['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration'].map((kind) =>
    source(
      'webhooks',
      kind,
      `${kind.toLowerCase()}s.admissionregistration.k8s.io`,
      objects.recordWebhooks,
      CLUSTER_WIDE,
    ),
  ),
  ...['HTTPRoute', 'GRPCRoute', 'TLSRoute', 'TCPRoute', 'UDPRoute'].map((kind) =>
    source('routes', kind, `${kind.toLowerCase()}s.gateway.networking.k8s.io`, objects.recordRoute, {
      versions: ['v1', kind === 'HTTPRoute' ? 'v1beta1' : 'v1alpha2'],
      isOptional: true,
    }),
  ),
  source('gateways', 'Gateway', 'gateways.gateway.networking.k8s.io', objects.recordGateway, {
    versions: ['v1', 'v1beta1'],
    isOptional: true,
  }),
  source('postgresClusters', 'Cluster', 'clusters.postgresql.cnpg.io', objects.recordPostgresCluster, {
    isOptional: true,
  }),
  source('configMaps', 'ConfigMap', 'configmaps', objects.recordConfigMap, { only: objects.CONFIG_MAPS }),
];

/** As kubectl names it: `poddisruptionbudgets.policy`. */
export function resourceName({ resource, group }: Source): string {
  return group === '' ? resource : `${resource}.${group}`;
}

/** Undefined for every other kind, also for a custom kind of the same name, such as Knative's Service. */
export function sourceOf({ apiVersion, kind }: KubernetesObject): Source | undefined {
  const group = typeof apiVersion === 'string' ? apiVersion.replace(/\/?v\d\w*$/, '') : undefined;
  return SOURCES.find((each) => each.kind === kind && each.group === (group ?? each.group));
}

/** What the recording keeps of an object. Throws an Error that names the object and its wrong field. */
export function recordObject({ into, kind, record }: Source, object: KubernetesObject): Kinds[Kind][] {
  try {
    const items = record(object as never, kind).map((item) =>
      checked<Kinds[Kind]>(ITEMS[into], withoutUndefined(item)),
    );
    if (into === 'pods') for (const item of items) noteCandidates(item, object as V1Pod);
    return items;
  } catch (error) {
    const name = [object.metadata?.namespace, object.metadata?.name].filter(Boolean).join('/');
    const why = error instanceof TypeError ? 'a field is missing or has the wrong type' : messageOf(error);
    throw new Error(`${kind} ${name || 'without a name'}: ${why}`, { cause: error });
  }
}

function withoutUndefined<T extends object>(item: T): T {
  const defined: Partial<T> = {};
  for (const field in item) if (item[field] !== undefined) defined[field] = item[field];
  return defined as T;
}

/** Reduces objects that have `kind` as they arrive. An object can be in several files. */
export class Recorder {
  readonly #lists = new Map<Kind, Map<string, Kinds[Kind][]>>();

  /** The kind counts as recorded even if it has no object. */
  see(kind: Kind): Map<string, Kinds[Kind][]> {
    return this.#lists.getOrInsertComputed(kind, () => new Map());
  }

  add(object: KubernetesObject, from: Source | undefined = sourceOf(object)): void {
    if (from === undefined) return;
    const items = recordObject(from, object);
    this.see(from.into).set(`${from.kind}/${object.metadata?.namespace}/${object.metadata?.name}`, items);
  }

  objects(): Recording['objects'] {
    const entries = [...this.#lists].map(([kind, list]) => [kind, { seen: true, items: [...list.values()].flat() }]);
    const all: Recording['objects'] = Object.fromEntries(entries);
    linkCalls(all);
    return all;
  }
}

/** Grants exactly the reads of the table. */
export function clusterRole(): object {
  const listed = SOURCES.filter(({ only }) => only === undefined);
  const lists = [...new Set(listed.map(({ group }) => group))].map((group) => ({
    apiGroups: [group],
    resources: listed.filter((each) => each.group === group).map(({ resource }) => resource),
    verbs: ['list'],
  }));
  const gets = SOURCES.flatMap(({ group, resource, only }) => {
    const resourceNames = [...new Set(only?.map(({ name }) => name))];
    return only ? [{ apiGroups: [group], resources: [resource], resourceNames, verbs: ['get'] }] : [];
  });
  const metadata = { name: 'quorate-assess' };
  return { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', metadata, rules: [...lists, ...gets] };
}
