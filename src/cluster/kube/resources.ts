// Typed requests for the kinds that quorate knows. Objects are sent and returned as they are.
import { QuorateError } from '../../core/errors.ts';
import type { V1DeleteOptions, V1ListMeta } from './api-types.ts';
import { type KnownKind, type ObjectOf, RESOURCES, type Resource } from './kinds.ts';
import type { ApiRequest } from './transport.ts';

/** Returns the JSON object at a path. Throws the errors of KubeClient. */
export type Api = <T>(what: string, path: string, request?: ApiRequest) => Promise<T>;

export interface List<T> {
  readonly items: T[];
  readonly metadata?: V1ListMeta;
}

export interface ListOptions {
  /** Default: all namespaces. */
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly resourceVersion?: string;
  readonly limit?: number;
  readonly continue?: string;
}

interface Place {
  readonly namespace?: string;
  readonly name: string;
  readonly subresource?: string;
}

/** Without its namespace an object would look as if it were missing. */
type PlaceOf<K extends KnownKind> = Place &
  ((typeof RESOURCES)[K]['namespaced'] extends true ? { readonly namespace: string } : unknown);

/** `what` describes a write in errors. */
export interface ResourceCalls {
  get<K extends KnownKind>(kind: K, place: PlaceOf<K>): Promise<ObjectOf<K>>;
  list<K extends KnownKind>(kind: K, options?: ListOptions, more?: ApiRequest): Promise<List<ObjectOf<K>>>;
  create<K extends KnownKind>(what: string, kind: K, body: ObjectOf<K>, more?: ApiRequest): Promise<ObjectOf<K>>;
  replace<K extends KnownKind>(
    what: string,
    kind: K,
    place: PlaceOf<K>,
    body: ObjectOf<K>,
    more?: ApiRequest,
  ): Promise<ObjectOf<K>>;
  patch<K extends KnownKind>(what: string, kind: K, place: PlaceOf<K>, patch: Patch): Promise<ObjectOf<K>>;
  delete<K extends KnownKind>(what: string, kind: K, place: PlaceOf<K>, options?: V1DeleteOptions): Promise<unknown>;
  deleteAll(
    what: string,
    kind: KnownKind,
    selector: Required<Pick<ListOptions, 'namespace' | 'labelSelector'>>,
  ): Promise<unknown>;
}

export function resourceCalls(api: Api): ResourceCalls {
  const one = (kind: KnownKind, place: Place): string => objectPath(RESOURCES[kind], place);
  const all = (kind: KnownKind, namespace?: string): string => collectionPath(RESOURCES[kind], namespace);
  return {
    get: async (kind, place) =>
      api(`read ${kind} ${[place.namespace, place.name].filter(Boolean).join('/')}`, one(kind, place)),
    list: (kind, { namespace, ...query } = {}, more = {}) => listAt(api, all(kind, namespace), { ...more, query }),
    create: (what, kind, body, more) =>
      api(what, all(kind, body.metadata?.namespace), { ...more, method: 'POST', body }),
    replace: async (what, kind, place, body, more) => api(what, one(kind, place), { ...more, method: 'PUT', body }),
    patch: async (what, kind, place, patch) => api(what, one(kind, place), patch),
    delete: async (what, kind, place, body) => api(what, one(kind, place), { method: 'DELETE', body }),
    deleteAll: (what, kind, { namespace, labelSelector }) =>
      api(what, all(kind, namespace), { method: 'DELETE', query: { labelSelector } }),
  };
}

export async function listAt<T>(
  api: Api,
  path: string,
  request?: ApiRequest,
  what = `list ${path.split('/').at(-1)}`,
): Promise<List<T>> {
  const { kind, items, metadata } = await api<Partial<List<T>> & { kind?: string }>(what, path, request);
  if (items === undefined && !kind?.endsWith('List'))
    throw new QuorateError('KUBE_FAILED', `${what}: the response is not a list`);
  // An empty list of metadata has null for its items, and one of v1.30's admission policies has none.
  return { items: items ?? [], metadata };
}

export function groupPath(apiVersion: string): string {
  return `/${apiVersion.includes('/') ? 'apis' : 'api'}/${encodeURI(apiVersion)}`;
}

export function collectionPath({ apiVersion, plural, namespaced }: Resource, namespace?: string): string {
  const scope = namespaced && namespace !== undefined ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  return `${groupPath(apiVersion)}${scope}/${plural}`;
}

export function objectPath(resource: Resource, { namespace, name, subresource }: Place): string {
  // A DELETE of that path would delete the whole collection.
  if (name === '') throw new QuorateError('INTERNAL', `a request for one of the ${resource.plural} has no name`);
  return `${collectionPath(resource, namespace)}/${encodeURIComponent(name)}${subresource ? `/${subresource}` : ''}`;
}

export const METADATA_ONLY: ApiRequest = {
  headers: { accept: 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json' },
};

export const ONLY_FIRST: ApiRequest = { ...METADATA_ONLY, query: { limit: 1 } };

/** Of the whole collection, from one page without a selector. */
export const sizeOf = ({ items, metadata }: List<unknown>): number =>
  items.length + (metadata?.remainingItemCount ?? 0);

/** In all namespaces, with one small request. */
export async function countObjects(kube: ResourceCalls, kind: KnownKind): Promise<number> {
  return sizeOf(await kube.list(kind, { limit: 1 }, METADATA_ONLY));
}

/** The same for the collection at a path. */
export async function countAt(api: Api, path: string): Promise<number> {
  return sizeOf(await listAt(api, path, ONLY_FIRST));
}

type Patch = ApiRequest & { readonly method: 'PATCH' };

function patchOf(type: string, body: unknown): Patch {
  return { method: 'PATCH', body, headers: { 'content-type': `application/${type}` } };
}

/** RFC 7386: null removes a field. */
export const mergePatch = (body: object): Patch => patchOf('merge-patch+json', body);
export const strategicPatch = (body: object): Patch => patchOf('strategic-merge-patch+json', body);
/** RFC 6902. */
export const jsonPatch = (operations: readonly object[]): Patch => patchOf('json-patch+json', operations);
/** Server-side apply. */
export const applyPatch = (body: object): Patch => ({ ...patchOf('apply-patch+yaml', body), isIdempotent: true });
