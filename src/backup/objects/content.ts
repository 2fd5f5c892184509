// What its author wrote into an object, as opposed to what Kubernetes keeps there. Pure.
import { isDeepStrictEqual } from 'node:util';
import { controllerOf, groupOf, type StoredObject } from './catalogue.ts';

/** When the backup was taken from which quorate has created the object. */
export const RESTORED = 'quorate/restored-from';
/** Names the annotation with which a restore holds the object's operator back until all else is in place. */
export const PAUSED = 'quorate/paused-with';

/** They describe the moment, and their controllers write them again. See revisions.ts for the exceptions. */
const PASSING = new Set([
  ...['events', 'events.events.k8s.io', 'leases.coordination.k8s.io'],
  ...['controllerrevisions.apps', 'ipaddresses.networking.k8s.io'],
  ...['certificatesigningrequests', 'podcertificaterequests'].map((name) => `${name}.certificates.k8s.io`),
  ...['csinodes', 'csistoragecapacities', 'volumeattachments'].map((name) => `${name}.storage.k8s.io`),
  ...['ciliumendpoints', 'ciliumendpointslices', 'ciliumidentities', 'ciliumnodes'].map((name) => `${name}.cilium.io`),
  ...['servicel2statuses', 'servicebgpstatuses', 'configurationstates'].map((name) => `${name}.metallb.io`),
]);

export const isPassing = (id: string): boolean => PASSING.has(id);

/** Another object brings it back. */
export function isDerived(object: StoredObject): boolean {
  const [{ kind, metadata }, owner] = [object, controllerOf(object)];
  if (kind === 'APIService') return metadata.labels?.['kube-aggregator.kubernetes.io/automanaged'] !== undefined;
  if (kind === 'ConfigMap') return metadata.name === 'kube-root-ca.crt';
  if (kind === 'Endpoints')
    return (
      metadata.labels?.['endpoints.kubernetes.io/managed-by'] !== undefined ||
      metadata.annotations?.['endpoints.kubernetes.io/last-change-trigger-time'] !== undefined
    );
  if (owner === undefined || kind === 'Secret') return false;
  // The claim of an ephemeral volume belongs to a pod; a StatefulSet's claims hold data.
  if (kind === 'PersistentVolumeClaim') return owner.kind === 'Pod';
  if (kind === 'Pod' || /^(Pod|ReplicaSet|Node)$/.test(owner.kind)) return true;
  return /^(ReplicaSet|Job|EndpointSlice)$/.test(kind) && ['', 'apps', 'batch'].includes(groupOf(owner.apiVersion));
}

const KEPT_BY_CONTROLLERS =
  /^(deployment\.kubernetes\.io\/revision|deprecated\.daemonset\.template\.generation|control-plane\.alpha\.kubernetes\.io\/leader|quorate\/restored-from)$/;

export function without<T>(map: Readonly<Record<string, T>> | undefined, keys: RegExp): Record<string, T> | undefined {
  const kept = Object.entries(map ?? {}).filter(([key]) => !keys.test(key));
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

/** Without status, UID, owners, finalizers, field managers and times. */
export function contentOf({ apiVersion, kind, status: _status, metadata, ...rest }: StoredObject): StoredObject {
  const { name, generateName, namespace, labels } = metadata;
  const { [PAUSED]: pause = '', ...marked } = metadata.annotations ?? {};
  const { [pause]: _paused, ...annotations } = marked;
  return {
    apiVersion,
    kind,
    metadata: { name, generateName, namespace, labels, annotations: without(annotations, KEPT_BY_CONTROLLERS) },
    ...rest,
  };
}

const isBranch = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

/** Paths such as `spec.replicas`. Never values, which may be secret. */
export function changedFields(before: unknown, after: unknown, path = ''): string[] {
  if (isDeepStrictEqual(before, after)) return [];
  const isList = Array.isArray(before) || Array.isArray(after);
  const [old = isList ? undefined : {}, current = isList ? undefined : {}] = [before, after];
  if (!isBranch(old) || !isBranch(current) || (isList && old.length !== current.length)) return [path];
  return [...new Set([...Object.keys(old), ...Object.keys(current)])].flatMap((key) =>
    changedFields(old[key], current[key], isList ? `${path}[${key}]` : `${path}${path && '.'}${key}`),
  );
}
