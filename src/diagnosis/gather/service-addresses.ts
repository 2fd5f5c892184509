// How many cluster IPs are taken. IPv6 ranges are too large to run out.

import type { KubeClient } from '../../cluster/kube/client.ts';
import { unlessMissing } from '../../cluster/kube/client.ts';
import { collect } from '../../cluster/kube/pages.ts';
import { countObjects, listAt } from '../../cluster/kube/resources.ts';
import { parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Reports } from '../reports/types.ts';

interface ServiceCidr {
  readonly spec?: { readonly cidrs?: readonly string[] };
}

/** Throws the errors of KubeClient. */
export async function readServiceAddresses(kube: KubeClient, spec: ClusterSpec): Promise<Reports['serviceAddresses']> {
  const [services, added] = await Promise.all([
    countObjects(kube, 'Service'),
    unlessMissing(listAt<ServiceCidr>(kube.request, '/apis/networking.k8s.io/v1/servicecidrs')),
  ]);
  const texts = new Set([
    spec.networking.serviceSubnet,
    ...(added?.items ?? []).flatMap((one) => one.spec?.cidrs ?? []),
  ]);
  const ranges = [...texts].flatMap((text) => parseCidr(text) ?? []);
  const outermost = ranges.filter((a) => !ranges.some((b) => b !== a && b.first <= a.first && b.last >= a.last));
  const limit = outermost.reduce((sum, { size }) => sum + size - 2, 0);
  // Headless Services have no address. Leaving them out takes a full list, which is worth it only near the limit.
  return { used: 2 * services < limit ? services : await countClusterIps(kube), limit };
}

async function countClusterIps(kube: KubeClient): Promise<number> {
  const hasIPv4 = await collect(kube, 'Service', ({ spec }) =>
    spec?.clusterIPs?.some((one) => parseIPv4(one) !== undefined),
  );
  return hasIPv4.filter(Boolean).length;
}
