// Makes an object of a backup fit for creation, and orders objects. Pure.
import type { V1PodSpec, V1Service } from '../../cluster/kube/api-types.ts';
import type { StoredObject } from './catalogue.ts';
import { contentOf, without } from './content.ts';
import { isChosen } from './field-managers.ts';

/** Everything else comes at the star. Services come early, while their addresses and ports are free. */
const ORDER = [
  ...['CustomResourceDefinition', 'Namespace', 'StorageClass', 'PriorityClass'],
  ...['VolumeSnapshotContent', 'VolumeSnapshot', 'PersistentVolume'],
  ...['PersistentVolumeClaim', 'ServiceAccount', 'ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'],
  ...['Secret', 'ConfigMap', 'LimitRange', 'NetworkPolicy', 'Service', 'Endpoints'],
  'ControllerRevision',
  ...['Pod', 'ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet', 'Deployment', 'Job', 'CronJob', '*'],
  // A new quota refuses everything until its usage has been counted.
  'ResourceQuota',
  // So does a webhook, until its server runs.
  ...['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration'],
];

export function rankOf({ kind }: Pick<StoredObject, 'kind'>): number {
  return ORDER.indexOf(ORDER.includes(kind) ? kind : '*');
}

/** Custom resources count, because their operators start pods. */
export const mayStartPods = (object: StoredObject): boolean => rankOf(object) >= ORDER.indexOf('Pod');

export function withAnnotations(object: StoredObject, annotations: Record<string, string> | undefined): StoredObject {
  return { ...object, metadata: { ...object.metadata, annotations } };
}

export function withSpec(object: StoredObject, fields: object): StoredObject {
  return { ...object, spec: { ...(object.spec as object), ...fields } };
}

const BINDING = /^(pv\.kubernetes\.io\/(bind-completed|bound-by-controller)|volume\.kubernetes\.io\/selected-node)$/;
const OF_JOB = /^(batch\.kubernetes\.io\/)?controller-uid$/;

/** They protect an operation that was in progress, and nobody would remove them. */
const PASSING_FINALIZER =
  /^(foregroundDeletion$|orphan$|external-attacher\/)|\.kubernetes\.io\/(job-tracking|(.*-as-source|cloning)-protection)$/;

export const finalizersOf = ({ metadata }: StoredObject): string[] =>
  (metadata.finalizers ?? []).filter((name) => !PASSING_FINALIZER.test(name));

export const isToken = ({ kind, type }: StoredObject): boolean =>
  kind === 'Secret' && type === 'kubernetes.io/service-account-token';

/** What any cluster accepts. The plan adds what is still valid in this one. */
export function prepared(stored: StoredObject): StoredObject {
  const [content, finalizers] = [withoutBookkeeping(stored), finalizersOf(stored)];
  const object = finalizers.length === 0 ? content : { ...content, metadata: { ...content.metadata, finalizers } };
  // Its controller issues a new token.
  if (isToken(stored)) return { ...object, data: undefined };
  if (stored.apiVersion === 'v1' && stored.kind === 'Service')
    return { ...object, spec: serviceSpec(stored, () => false) };
  const snapshotHandle = (stored.status as { snapshotHandle?: string } | undefined)?.snapshotHandle;
  // With the volume as its source, it would take a new snapshot.
  return stored.kind === 'VolumeSnapshotContent' && snapshotHandle
    ? withSpec(object, { source: { snapshotHandle } })
    : object;
}

/** The content without what ties it to a UID or a node. Kubernetes writes that again. */
export function withoutBookkeeping(stored: StoredObject): StoredObject {
  const object = contentOf(stored);
  const { annotations, name } = object.metadata;
  switch (`${stored.apiVersion} ${stored.kind}`) {
    case 'v1 PersistentVolumeClaim':
      return withAnnotations(object, without(annotations, BINDING));
    case 'v1 PersistentVolume':
      return reserved(withAnnotations(object, without(annotations, BINDING)), 'claimRef');
    case 'snapshot.storage.k8s.io/v1 VolumeSnapshotContent':
      return reserved(object, 'volumeSnapshotRef');
    case 'v1 ServiceAccount': {
      const secrets = (stored.secrets as { name: string }[] | undefined)?.filter(
        (one) => !one.name.startsWith(`${name}-token-`),
      );
      return { ...object, secrets: secrets?.length ? secrets : undefined };
    }
    case 'v1 Secret':
      return isToken(stored) ? withAnnotations(object, without(annotations, /service-account\.uid$/)) : object;
    case 'v1 Pod': {
      // A new DaemonSet counts its templates from 1 again, and would take an older pod for an updated one.
      const labels = without(object.metadata.labels, /^pod-template-generation$/);
      return { ...object, metadata: { ...object.metadata, labels }, spec: podSpec(stored) };
    }
    case 'batch/v1 Job':
      return job(object);
    default:
      return object;
  }
}

/** It stays reserved for the name, which gets another UID. */
function reserved(object: StoredObject, field: string): StoredObject {
  const user = (object.spec as Record<string, { namespace?: string; name?: string } | undefined>)[field];
  return withSpec(object, { [field]: user && { namespace: user.namespace, name: user.name } });
}

/** An overwrite replaces no token and no status. */
export function replacing(body: StoredObject, present: StoredObject): StoredObject {
  if (!isToken(present)) return { ...body, status: present.status };
  return {
    ...withAnnotations(body, { ...present.metadata.annotations, ...body.metadata.annotations }),
    data: present.data,
  };
}

/** With the cluster IPs and node ports that are free, and those that its author chose. */
export function serviceSpec(service: StoredObject, isFree: (value: string | number) => boolean): object {
  const spec = service.spec as NonNullable<V1Service['spec']>;
  const kept = (port: number | undefined, ...path: readonly string[]) =>
    port !== undefined && (isFree(port) || isChosen(service, ...path)) ? port : undefined;
  const hasChosenIp =
    spec.clusterIP === 'None' || isChosen(service, 'f:clusterIP') || isChosen(service, 'f:clusterIPs');
  return {
    ...spec,
    ...(hasChosenIp || spec.clusterIPs?.every(isFree) ? {} : { clusterIP: undefined, clusterIPs: undefined }),
    healthCheckNodePort: kept(spec.healthCheckNodePort, 'f:healthCheckNodePort'),
    ports: spec.ports?.map((one) => {
      const key = `k:${JSON.stringify({ port: one.port, protocol: one.protocol ?? 'TCP' })}`;
      return { ...one, nodePort: kept(one.nodePort, 'f:ports', key, 'f:nodePort') };
    }),
  };
}

/** Without what the scheduler and admission have added. */
function podSpec(pod: StoredObject): object {
  const spec = pod.spec as V1PodSpec;
  const isOwn = ({ name }: { name: string }) => !name.startsWith('kube-api-access-');
  const cleaned = (containers: V1PodSpec['initContainers']) =>
    containers?.map((one) => ({ ...one, volumeMounts: one.volumeMounts?.filter(isOwn) }));
  return {
    ...spec,
    ...{
      nodeName: isChosen(pod, 'f:nodeName') ? spec.nodeName : undefined,
      priority: undefined,
      ephemeralContainers: undefined,
    },
    volumes: spec.volumes?.filter(isOwn),
    containers: cleaned(spec.containers),
    initContainers: cleaned(spec.initContainers),
  };
}

function job(object: StoredObject): StoredObject {
  const spec = object.spec as { manualSelector?: boolean; template: StoredObject };
  if (spec.manualSelector) return object;
  const unlabelled = (one: StoredObject) => ({
    ...one,
    metadata: { ...one.metadata, labels: without(one.metadata.labels, OF_JOB) },
  });
  return { ...unlabelled(object), spec: { ...spec, selector: undefined, template: unlabelled(spec.template) } };
}
