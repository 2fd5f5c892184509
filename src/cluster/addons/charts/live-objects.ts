// Lists objects of any kind by their labels.

import type { Api } from '../../kube/resources.ts';
import { listAt } from '../../kube/resources.ts';
import type { ApiRequest } from '../../kube/transport.ts';

/** The fields that all objects in the API have. */
export interface LiveObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly generation?: number;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly finalizers?: readonly string[];
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
  };
}

export async function listObjects<T = LiveObject>(
  api: Api,
  path: string,
  selector: string,
  request?: ApiRequest,
): Promise<readonly T[]> {
  return (await listAt<T>(api, path, { ...request, query: { labelSelector: selector } })).items;
}
