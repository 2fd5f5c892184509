// Aggregated APIs that do not respond. The namespace controller needs every API to delete a namespace.
import { MANAGED_SELECTOR } from '../kube/addons.ts';
import type { KubeClient } from '../kube/client.ts';

export interface UnavailableApi {
  /** v1beta1.metrics.k8s.io */
  readonly name: string;
  /** Reason of the Available condition: ServiceNotFound, MissingEndpoints, FailedDiscoveryCheck. */
  readonly reason: string;
  readonly service?: { readonly namespace: string };
  /** Whether quorate applied it. */
  readonly isOwn: boolean;
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readUnavailableApis(kube: KubeClient): Promise<readonly UnavailableApi[]> {
  const [label = '', value] = MANAGED_SELECTOR.split('=');
  const { items } = await kube.list('APIService');
  return items.flatMap(({ metadata, spec, status }) => {
    const available = status?.conditions?.find(({ type }) => type === 'Available');
    if (available?.status === 'True') return [];
    const namespace = spec?.service?.namespace;
    return {
      name: metadata?.name ?? '',
      reason: available?.reason ?? 'not checked yet',
      ...(namespace === undefined ? {} : { service: { namespace } }),
      isOwn: metadata?.labels?.[label] === value,
    };
  });
}
