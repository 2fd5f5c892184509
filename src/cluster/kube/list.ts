import type { KubernetesObject } from '@kubernetes/client-node';
import { messageOf } from '../../core/errors.ts';
import type { Kind } from '../../node/addons/addon.ts';
import { httpStatus, type KubeClient } from './client.ts';

export type { Kind };

/** Objects of all namespaces; none if the API does not serve the kind. Throws API_UNREACHABLE, KUBE_FAILED. */
export function listKind<T extends KubernetesObject>(
  kube: KubeClient,
  [apiVersion, kind]: Kind,
  labelSelector?: string,
): Promise<readonly T[]> {
  return kube.request(`list ${kind} objects`, async () => {
    try {
      const _ = undefined;
      const { items } = await kube.objects.list<T>(apiVersion, kind, _, _, _, _, _, labelSelector);
      return items.map((item) => ({ ...item, kind }));
    } catch (error) {
      // A starting API server briefly lacks API groups, and Cilium's operator creates its CRDs one by one.
      if (httpStatus(error) === 404 || messageOf(error).startsWith('Unrecognized API version and kind')) return [];
      throw error;
    }
  });
}
