// Services of add-ons whose cluster IP is in configuration files, such as the kubelet's clusterDNS.
import { QuorateError } from '../../core/errors.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { addonObjects } from '../../node/addons/index.ts';
import type { KubeObject } from '../../node/object.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { addonKey, MANAGED_BY, MANAGED_LABEL } from '../kube/addons.ts';
import type { KubernetesObject, V1Service } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import type { MisplacedService } from '../observed-kube.ts';

const addressOf = (object: KubernetesObject): string | undefined =>
  object.kind === 'Service' ? (object as V1Service).spec?.clusterIP : undefined;

const wantedAddresses = memoizeByObject(
  (spec: ClusterSpec) =>
    new Map(addonObjects(spec, { caCertificate: '' }).map((one) => [addonKey(one), addressOf(one)])),
);

/** Velero, for one, restores a Service with its digest but at another address. Pure. */
export function misplacedServices(spec: ClusterSpec, applied: readonly KubernetesObject[]): MisplacedService[] {
  return applied.flatMap((object) => {
    const [key, actual] = [addonKey(object), addressOf(object)];
    const wanted = actual && wantedAddresses(spec).get(key);
    return actual && wanted && wanted !== actual ? { key, actual, wanted } : [];
  });
}

/** A cluster IP is immutable. Returns false unless quorate's Service had another one. Throws KUBE_FAILED. */
export async function deleteIfMisplaced(kube: KubeClient, object: KubeObject): Promise<boolean> {
  const [wanted, { namespace = '', name }] = [addressOf(object), object.metadata];
  if (wanted === undefined) return false;
  const { items } = await kube.list('Service');
  const own = items.find(({ metadata }) => metadata?.namespace === namespace && metadata.name === name);
  if (own?.metadata?.labels?.[MANAGED_LABEL] !== MANAGED_BY[MANAGED_LABEL] || own?.spec?.clusterIP === wanted)
    return false;
  const user = wanted === 'None' ? undefined : items.find(({ spec }) => spec?.clusterIPs?.includes(wanted))?.metadata;
  if (user !== undefined)
    throw new QuorateError('KUBE_FAILED', `Service ${user.namespace}/${user.name} has to give up ${wanted} first`);
  const preconditions = { uid: own?.metadata?.uid };
  await kube.delete(`replace Service ${namespace}/${name}`, 'Service', { namespace, name }, { preconditions });
  return true;
}
