// Makes an object of a backup fit for creation, and orders objects, by Velero's rules. Pure.
import type { V1PersistentVolume, V1PodSpec, V1Service } from '../../cluster/kube/api-types.ts';
import type { StoredObject } from './catalogue.ts';
import { contentOf, without } from './content.ts';

/** Everything else comes at the star. Services come early, while their addresses and ports are free. */
const ORDER = [
  ...['CustomResourceDefinition', 'Namespace', 'StorageClass', 'PriorityClass', 'PersistentVolume'],
  ...['PersistentVolumeClaim', 'ServiceAccount', 'ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'],
  ...['Secret', 'ConfigMap', 'LimitRange', 'NetworkPolicy', 'Service', 'Endpoints'],
  ...['Pod', 'ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet', 'Deployment', 'Job', 'CronJob', '*'],
  // A new quota refuses everything until its usage has been counted.
  'ResourceQuota',
];

export function rankOf({ kind }: Pick<StoredObject, 'kind'>): number {
  return ORDER.indexOf(ORDER.includes(kind) ? kind : '*');
}

/** Custom resources count, because their operators start pods. */
export const mayStartPods = (object: StoredObject): boolean => rankOf(object) >= ORDER.indexOf('Pod');

export function withAnnotations(object: StoredObject, annotations: Record<string, string> | undefined): StoredObject {
  return { ...object, metadata: { ...object.metadata, annotations } };
}

const BINDING = /^(pv\.kubernetes\.io\/(bind-completed|bound-by-controller)|volume\.kubernetes\.io\/selected-node)$/;
const OF_JOB = /^(batch\.kubernetes\.io\/)?controller-uid$/;

export function prepared(stored: StoredObject): StoredObject {
  const object = contentOf(stored);
  const { annotations, name } = object.metadata;
  switch (`${stored.apiVersion} ${stored.kind}`) {
    case 'v1 Service':
      return { ...object, spec: serviceSpec(stored) };
    case 'v1 PersistentVolumeClaim':
      return withAnnotations(object, without(annotations, BINDING));
    case 'v1 PersistentVolume': {
      const { claimRef, ...spec } = stored.spec as NonNullable<V1PersistentVolume['spec']>;
      // It stays reserved for the claim's name, which gets another UID.
      const reserved = claimRef && { namespace: claimRef.namespace, name: claimRef.name };
      return { ...withAnnotations(object, without(annotations, BINDING)), spec: { ...spec, claimRef: reserved } };
    }
    case 'v1 ServiceAccount': {
      const secrets = stored.secrets as readonly { name: string }[] | undefined;
      return { ...object, secrets: secrets?.filter((one) => !one.name.startsWith(`${name}-token-`)) };
    }
    case 'v1 Secret':
      // The token names the UID of the deleted account. Its controller issues a new one.
      if (stored.type !== 'kubernetes.io/service-account-token') return object;
      return { ...withAnnotations(object, without(annotations, /service-account\.uid$/)), data: undefined };
    case 'v1 Pod':
      return { ...object, spec: podSpec(stored.spec as V1PodSpec) };
    case 'batch/v1 Job':
      return job(object);
    default:
      return object;
  }
}

/** Cluster IPs are allocated again, and so are node ports that nobody chose. */
function serviceSpec({ metadata, spec: stored }: StoredObject): object {
  const spec = stored as NonNullable<V1Service['spec']>;
  const fields = (metadata.managedFields ?? []).map(
    ({ fieldsV1 }) => fieldsV1 as Record<string, Record<string, object>>,
  );
  const isChosen = (port: number, protocol = 'TCP') =>
    fields.some((one) => {
      const ports = one?.['f:spec']?.['f:ports'] as Record<string, object> | undefined;
      return 'f:nodePort' in (ports?.[`k:${JSON.stringify({ port, protocol })}`] ?? {});
    });
  const hasChosenCheck = fields.some((one) => one?.['f:spec']?.['f:healthCheckNodePort']);
  return {
    ...spec,
    ...(spec.clusterIP === 'None' ? {} : { clusterIP: undefined, clusterIPs: undefined }),
    healthCheckNodePort: hasChosenCheck ? spec.healthCheckNodePort : undefined,
    ports: spec.ports?.map((one) => (isChosen(one.port, one.protocol) ? one : { ...one, nodePort: undefined })),
  };
}

/** Without what the scheduler and admission have added. */
function podSpec(spec: V1PodSpec): object {
  const isOwn = ({ name }: { name: string }) => !name.startsWith('kube-api-access-');
  const cleaned = (containers: V1PodSpec['initContainers']) =>
    containers?.map((one) => ({ ...one, volumeMounts: one.volumeMounts?.filter(isOwn) }));
  return {
    ...spec,
    ...{ nodeName: undefined, priority: undefined, ephemeralContainers: undefined },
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

/** The addresses of a Service of type LoadBalancer. */
export function addressesOf({ status }: StoredObject): readonly string[] {
  return ((status as V1Service['status'])?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
}

/** The annotation that asks for the old addresses. Undefined if the Service asks already, or no such one is known. */
export function addressRequest(service: StoredObject): Record<string, string> | undefined {
  const keys = Object.keys(service.metadata.annotations ?? {});
  const asks =
    keys.some((key) => /loadBalancerIPs$|lbipam\.cilium\.io\/ips/.test(key)) ||
    'loadBalancerIP' in (service.spec as object);
  const domain = keys.find((key) => key.endsWith('/ip-allocated-from-pool'))?.replace(/\/.*/, '');
  const isCiliums = (service.status as V1Service['status'])?.conditions?.some(
    ({ type }) => type === 'cilium.io/IPAMRequestSatisfied',
  );
  const key = domain === undefined ? isCiliums && 'lbipam.cilium.io/ips' : `${domain}/loadBalancerIPs`;
  return asks || !key ? undefined : { [key]: addressesOf(service).join() };
}
