// What was deleted, changed or created since a backup. Memory holds one page, and a digest of each object of one kind.
import { createHash } from 'node:crypto';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { objectPath } from '../../cluster/kube/resources.ts';
import { RUNS_NAME } from '../../node/cluster-record.ts';
import { objectsOf, type Served, type StoredObject, servedKinds, type Unreadable, unreadableOf } from './catalogue.ts';
import { changedFields, contentOf, isDerived, isPassing } from './content.ts';

export interface ObjectDifference {
  readonly change: 'deleted' | 'changed' | 'created';
  readonly kind: string;
  /** For kubectl: `deployments.apps`. */
  readonly resource: string;
  readonly namespace?: string;
  readonly name: string;
  readonly fields?: readonly string[];
}

export interface Differences {
  readonly differences: readonly ObjectDifference[];
  readonly unreadable: readonly Unreadable[];
}

/** Every API server writes these, also the one on the backup. */
const OF_API_SERVERS = /^(extension-apiserver-authentication|kube-apiserver-legacy-service-account-token-tracking)$/;

function isNoise(object: StoredObject): boolean {
  const { name, namespace, annotations } = object.metadata;
  if (namespace === 'kube-system' && (OF_API_SERVERS.test(name) || name === RUNS_NAME)) return true;
  if (namespace === 'default' && name === 'kubernetes') return true;
  return isDerived(object) || annotations?.['apf.kubernetes.io/autoupdate-spec'] === 'true';
}

const keyOf = ({ metadata }: StoredObject): string => `${metadata.namespace ?? ''}/${metadata.name}`;
const digestOf = (object: StoredObject): string =>
  createHash('sha1')
    .update(JSON.stringify(contentOf(object)))
    .digest('base64');

export async function diffObjects(backup: KubeClient, live: KubeClient, namespace?: string): Promise<Differences> {
  const unreadable: Unreadable[] = [];
  const [before, after] = await Promise.all([servedKinds(backup, unreadable), servedKinds(live, unreadable)]);
  const differences: ObjectDifference[] = [];
  for (const id of new Set([...before, ...after].map((one) => one.id))) {
    const [old, current] = [before, after].map((kinds) => kinds.find((one) => one.id === id));
    // An API group that did not answer may have had it.
    const isUnknown = unreadable.some(({ kind }) => (old ?? current)?.versions.includes(kind));
    if (isPassing(id) || isUnknown || (namespace !== undefined && !(old ?? current)?.namespaced)) continue;
    const alike = old && current?.versions.includes(old.apiVersion) ? old : current;
    try {
      for (const one of await diffKind(backup, live, old, alike, namespace)) differences.push(one);
    } catch (error) {
      unreadable.push(unreadableOf(id, error));
    }
  }
  return { differences, unreadable };
}

async function diffKind(
  backup: KubeClient,
  live: KubeClient,
  old: Served | undefined,
  current: Served | undefined,
  only: string | undefined,
): Promise<ObjectDifference[]> {
  const found: ObjectDifference[] = [];
  const add = (change: ObjectDifference['change'], key: string, fields?: readonly string[]) => {
    const { kind = '', id: resource = '' } = old ?? current ?? {};
    const [namespace, name = ''] = key.split('/');
    found.push({ change, kind, resource, namespace: namespace || undefined, name, fields });
  };
  const digests = new Map<string, string>();
  for await (const object of current ? objectsOf(live, current, only) : [])
    digests.set(keyOf(object), isNoise(object) ? '' : digestOf(object));
  for await (const object of old ? objectsOf(backup, old, only) : []) {
    const key = keyOf(object);
    const digest = digests.get(key);
    digests.delete(key);
    if (isNoise(object) || digest === '' || digest === digestOf(object)) continue;
    const path = current && digest && objectPath(current, object.metadata);
    const present = path ? await unlessMissing(live.request<StoredObject>(`read ${key}`, path)) : undefined;
    const fields =
      present && changedFields(contentOf(object), contentOf({ ...present, apiVersion: object.apiVersion }));
    if (fields?.length !== 0) add(fields ? 'changed' : 'deleted', key, fields);
  }
  for (const [key, digest] of digests) if (digest !== '') add('created', key);
  return found;
}
