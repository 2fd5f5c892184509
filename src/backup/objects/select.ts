// Reads the objects that the user named from a backup, with those that they cannot work without.
import type {
  V1APIService,
  V1ClusterRoleBinding,
  V1PersistentVolumeClaim,
  V1PodSpec,
} from '../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { objectPath } from '../../cluster/kube/resources.ts';
import { QuorateError } from '../../core/errors.ts';
import { shellQuote } from '../../core/text.ts';
import {
  controllerOf,
  objectsOf,
  type Served,
  type StoredObject,
  servedKinds,
  titleOf,
  type Unreadable,
  unreadableOf,
} from './catalogue.ts';
import { isDerived, isPassing } from './content.ts';
import { hasOlderPods, revisionsOf } from './revisions.ts';
import { contentNameOf, SNAPSHOT_CONTENTS } from './snapshots.ts';

export interface Wanted {
  readonly namespace?: string;
  /** As `deployment/web`. None: the whole namespace. */
  readonly names: readonly string[];
}

export interface Selected {
  readonly served: Served;
  readonly object: StoredObject;
  /** Another object needs it. It is created if it is missing, and never overwritten. */
  readonly isNeeded: boolean;
  /** The user gave its name, not only its namespace. */
  readonly isNamed?: boolean;
  /** The title of the workload that was running this ReplicaSet, ControllerRevision or pod. */
  readonly revisionOf?: string;
}

export interface Selection {
  readonly objects: readonly Selected[];
  readonly unreadable: readonly Unreadable[];
}

/** Throws USAGE. */
export function requireSelection({ namespace, names }: Wanted, archive: string): void {
  const bad = names.find((name) => !/^[^/]+\/[^/]+$/.test(name));
  if (bad !== undefined)
    throw new QuorateError('USAGE', `"${bad}" is not KIND/NAME`, { hint: 'write it as: deployment/web' });
  if (namespace || names.length > 0) return;
  throw new QuorateError('USAGE', 'name a namespace with -n, or objects as KIND/NAME', {
    hint: `see what is missing: quorate backup diff ${shellQuote(archive)}; to rewind the whole cluster, use quorate restore`,
  });
}

/** Throws OBJECT_NOT_FOUND. */
export async function selectObjects(api: KubeClient, archive: string, wanted: Wanted): Promise<Selection> {
  const unreadable: Unreadable[] = [];
  const kinds = await servedKinds(api, unreadable);
  const found = new Map<string, Selected>();
  const kindNamed = (word: string) => kinds.find(({ names, id }) => id === word || names.includes(word.toLowerCase()));
  const add = (one: Selected) => {
    const key = `${one.served.id} ${titleOf(one.object)}`;
    if (!found.has(key) || one.isNamed) found.set(key, one);
  };
  const take = async (word: string, name: string, namespace: string | undefined, isNeeded: boolean) => {
    const served = kindNamed(word);
    const path = served && objectPath(served, { namespace, name });
    const object = path ? await unlessMissing(api.request<StoredObject>(`read ${word}/${name}`, path)) : undefined;
    if (served && object) add({ served, object, isNeeded, isNamed: !isNeeded });
    else if (!isNeeded) throw notFound(archive, `${word}/${name}`, served, namespace);
  };
  const readAll = async (id: string, namespace: string | undefined, keeps: Filter, isNeeded = false) => {
    const [served, kept] = [kindNamed(id), [] as Selected[]];
    if (served === undefined) return kept;
    try {
      for await (const object of objectsOf(api, served, namespace))
        if (keeps(object)) kept.push({ served, object, isNeeded });
    } catch (error) {
      unreadable.push(unreadableOf(id, error));
    }
    return kept;
  };
  const takeAll = async (...query: Parameters<typeof readAll>) => (await readAll(...query)).forEach(add);
  const names = wanted.names.length > 0 ? wanted.names : [`namespace/${wanted.namespace}`];
  for (const [word = '', name = ''] of names.map((one) => one.split('/'))) {
    await take(word, name, wanted.namespace ?? 'default', false);
    if (kindNamed(word)?.id !== 'namespaces') continue;
    for (const { id, namespaced } of kinds)
      if (namespaced && !isPassing(id)) await takeAll(id, name, (one) => !isDerived(one), false);
    await takeAll('clusterrolebindings', undefined, (one) => bindsAccountOf(one, name), true);
    // People delete these, because they keep every namespace from terminating.
    await takeAll('apiservices', undefined, (one) => (one as V1APIService).spec?.service?.namespace === name, true);
  }
  // A Map also visits what is added meanwhile.
  const asked = new Set<string>();
  for (const { served, object, isNamed } of found.values()) {
    const { namespace } = object.metadata;
    for (const [word, name] of needsOf(served, object)) {
      const key = `${word} ${namespace} ${name}`;
      if (name && !asked.has(key)) await take(word, name, namespace, true);
      asked.add(key);
    }
    if (object.kind === 'StatefulSet')
      await takeAll('persistentvolumeclaims', namespace, (one) => isClaimOf(object, one), true);
    const isOwned = (one: StoredObject) => controllerOf(one)?.uid === object.metadata.uid;
    if (hasOlderPods(object)) (await revisionsOf(object, (id) => readAll(id, namespace, isOwned))).forEach(add);
    // Its operator would start on empty volumes, and with new passwords.
    for (const id of isNamed && served.isCustom ? HELD_BY_OPERATORS : []) await takeAll(id, namespace, isOwned, true);
  }
  return { objects: [...found.values()], unreadable };
}

type Filter = (object: StoredObject) => boolean;

const HELD_BY_OPERATORS = ['persistentvolumeclaims', 'secrets', 'services', 'statefulsets.apps'];

function notFound(archive: string, name: string, served?: Served, namespace?: string): QuorateError {
  const place = served?.namespaced ? ` in namespace ${namespace}` : '';
  const look = served ? `get ${served.id}${served.namespaced ? ' -A' : ''}` : 'api-resources';
  return new QuorateError('OBJECT_NOT_FOUND', `${archive} has no ${name}${place}`, {
    hint: `see what it has: quorate backup kubectl ${shellQuote(archive)} -- ${look}; or take an older one from: quorate backup list`,
  });
}

function bindsAccountOf(binding: StoredObject, namespace: string): boolean {
  const { subjects = [] } = binding as unknown as V1ClusterRoleBinding;
  return subjects.some((one) => one.kind === 'ServiceAccount' && one.namespace === namespace);
}

function isClaimOf({ metadata, spec }: StoredObject, claim: StoredObject): boolean {
  const { volumeClaimTemplates = [] } = spec as { volumeClaimTemplates?: readonly StoredObject[] };
  const stem = claim.metadata.name.replace(/-\d+$/, '');
  return volumeClaimTemplates.some((one) => stem === `${one.metadata.name}-${metadata.name}`);
}

interface Holder {
  readonly template?: { readonly spec?: V1PodSpec };
  readonly jobTemplate?: { readonly spec?: Holder };
}

/** Kinds and names. */
function needsOf(served: Served, object: StoredObject): (readonly [string, string | undefined])[] {
  const { id } = served;
  const spec = (object.spec ?? {}) as Holder & V1PodSpec & NonNullable<V1PersistentVolumeClaim['spec']>;
  const pod =
    id === 'pods' ? spec : /\.(apps|batch)$/.test(id) ? (spec.jobTemplate?.spec ?? spec).template?.spec : undefined;
  const role = (object as unknown as Partial<V1ClusterRoleBinding>).roleRef;
  return [
    ['namespaces', object.metadata.namespace],
    ['customresourcedefinitions', id],
    ['persistentvolumes', id === 'persistentvolumeclaims' ? spec.volumeName : undefined],
    [SNAPSHOT_CONTENTS, contentNameOf({ served, object })],
    ['clusterroles', role?.kind === 'ClusterRole' ? role.name : undefined],
    ['priorityclasses', pod?.priorityClassName],
    ...(pod?.volumes ?? []).map((one) => ['persistentvolumeclaims', one.persistentVolumeClaim?.claimName] as const),
  ];
}
