// Requests for objects of any kind. The API's discovery says where it serves the kinds that quorate does not know.
import { QuorateError } from '../../core/errors.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import type { Kind } from '../../node/addons/addon.ts';
import type { KubeObject } from '../../node/object.ts';
import type { KubernetesObject, V1APIResourceList } from './api-types.ts';
import { type KubeClient, unlessMissing } from './client.ts';
import { RESOURCES, type Resource } from './kinds.ts';
import { type Api, applyPatch, collectionPath, groupPath, listAt, objectPath } from './resources.ts';
import type { ApiRequest } from './transport.ts';

/** quorate's name in managedFields, so that server-side apply knows whose fields are whose. */
export const FIELD_MANAGER = 'quorate';

export type Reference = Pick<KubeObject, 'apiVersion' | 'kind' | 'metadata'>;

/** The function returns undefined if the API does not serve the kind in this version. */
export function discovery(api: Api): (kind: Kind) => Promise<Resource | undefined> {
  const known = new Map<string, V1APIResourceList | undefined>();
  return async ([apiVersion, kind]) => {
    const path = groupPath(apiVersion);
    const find = () => known.get(path)?.resources?.find((one) => one.kind === kind && !one.name.includes('/'));
    // A definition may have been added since the last request.
    if (!find()) known.set(path, await unlessMissing(api<V1APIResourceList>(`discover ${path}`, path)));
    const found = find();
    return found && { apiVersion, plural: found.name, namespaced: found.namespaced };
  };
}

const discoveryOf = memoizeByObject((kube: KubeClient) => discovery(kube.request));

/** Undefined if the API does not serve the kind. */
export async function resourceOf(kube: KubeClient, [apiVersion, kind]: Kind): Promise<Resource | undefined> {
  const known = (RESOURCES as Readonly<Record<string, Resource>>)[kind];
  return known?.apiVersion === apiVersion ? known : discoveryOf(kube)([apiVersion, kind]);
}

/** A POST creates the object. A kind that the API does not serve has status 404. Throws the errors of KubeClient. */
export async function requestObject(
  kube: KubeClient,
  verb: string,
  { apiVersion, kind, metadata }: Reference,
  request: ApiRequest = {},
): Promise<KubernetesObject> {
  const { name, namespace = 'default' } = metadata;
  const what = `${verb} ${kind} ${metadata.namespace ?? ''}/${name}`;
  const resource = await resourceOf(kube, [apiVersion, kind]);
  if (resource === undefined) {
    const reason = `the API does not serve ${kind} in ${apiVersion}`;
    throw new QuorateError('KUBE_FAILED', `${what}: ${reason}`, { data: { status: 404, reason } });
  }
  const isNew = request.method === 'POST';
  return kube.request(
    what,
    isNew ? collectionPath(resource, namespace) : objectPath(resource, { namespace, name }),
    request,
  );
}

/** Creates or updates an object by server-side apply, forcing conflicts. Throws the errors of KubeClient. */
export async function applyObject(kube: KubeClient, object: KubeObject): Promise<void> {
  const query = { fieldManager: FIELD_MANAGER, force: true };
  await requestObject(kube, 'apply', object, { ...applyPatch(object), query });
}

/** Objects of all namespaces; none if the API does not serve the kind. Throws the errors of KubeClient. */
export async function listKind<T extends KubernetesObject>(
  kube: KubeClient,
  kind: Kind,
  labelSelector?: string,
  more?: ApiRequest,
): Promise<readonly T[]> {
  const resource = await resourceOf(kube, kind);
  const request = { ...more, query: { labelSelector } };
  // A starting API server briefly lacks API groups, and Cilium's operator creates its CRDs one by one.
  const list = resource && (await unlessMissing(listAt<T>(kube.request, collectionPath(resource), request)));
  return (list?.items ?? []).map((item) => ({ ...item, kind: kind[1] }));
}
