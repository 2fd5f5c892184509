// Where the API serves an object of any kind.
import { type Api, type ApiRequest, type LiveObject, unlessMissing } from '../cluster/charts/api.ts';
import { describeObject, type ObjectRef } from '../cluster/charts/record.ts';

interface ResourceList {
  readonly resources: readonly { readonly name: string; readonly kind: string; readonly namespaced: boolean }[];
}

export interface Located {
  /** Without a namespace if the kind has none. */
  readonly ref: ObjectRef;
  readonly path: string;
}

export interface Resources {
  readonly api: Api;
  /** Undefined if the API does not serve the kind in this version. */
  locate(ref: ObjectRef): Promise<Located | undefined>;
  /** Undefined if the object or its kind does not exist. */
  request<T = LiveObject>(verb: string, ref: ObjectRef, request?: ApiRequest): Promise<T | undefined>;
}

export function resourcesOf(api: Api): Resources {
  const known = new Map<string, ResourceList['resources']>();
  const locate: Resources['locate'] = async (ref) => {
    const base = `/${ref.apiVersion.includes('/') ? 'apis' : 'api'}/${encodeURI(ref.apiVersion)}`;
    const find = () => known.get(base)?.find(({ kind, name }) => kind === ref.kind && !name.includes('/'));
    // A definition may have been added since the last request.
    if (!find()) known.set(base, (await unlessMissing(api<ResourceList>(`discover ${base}`, base)))?.resources ?? []);
    const resource = find();
    if (resource === undefined) return undefined;
    const namespace = resource.namespaced ? ref.namespace : undefined;
    const scope = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
    return { ref: { ...ref, namespace }, path: `${base}${scope}/${resource.name}/${encodeURIComponent(ref.name)}` };
  };
  // An operator's upgrade can retire the version that an object was written in.
  const inPreferredVersion = async (ref: ObjectRef): Promise<Located | undefined> => {
    if (!ref.apiVersion.includes('/')) return undefined;
    const path = `/apis/${encodeURIComponent(ref.apiVersion.split('/')[0] ?? '')}`;
    const group = await unlessMissing(api<{ preferredVersion: { groupVersion: string } }>(`discover ${path}`, path));
    return group && locate({ ...ref, apiVersion: group.preferredVersion.groupVersion });
  };
  return {
    api,
    locate,
    request: async <T>(verb: string, ref: ObjectRef, request?: ApiRequest) => {
      const found = (await locate(ref)) ?? (await inPreferredVersion(ref));
      return found && unlessMissing(api<T>(`${verb} ${describeObject(found.ref)}`, found.path, request));
    },
  };
}
