// Where the API serves an object of any kind.

import type { LiveObject } from '../cluster/addons/charts/live-objects.ts';
import { describeObject, type ObjectRef } from '../cluster/addons/charts/record.ts';
import { unlessMissing } from '../cluster/kube/client.ts';
import { discovery } from '../cluster/kube/objects.ts';
import type { Api } from '../cluster/kube/resources.ts';
import { objectPath } from '../cluster/kube/resources.ts';
import type { ApiRequest } from '../cluster/kube/transport.ts';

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
  const discover = discovery(api);
  const locate: Resources['locate'] = async (ref) => {
    const resource = await discover([ref.apiVersion, ref.kind]);
    if (resource === undefined) return undefined;
    const namespace = resource.namespaced ? ref.namespace : undefined;
    return { ref: { ...ref, namespace }, path: objectPath(resource, ref) };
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
