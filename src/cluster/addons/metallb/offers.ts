// What speakers mean to announce. They write a ServiceBGPStatus whether or not a session is up.

import { peerName } from '../../../node/addons/metallb/bgp.ts';
import { METALLB_NAMESPACE } from '../../../node/addons/metallb/metallb.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { type KubeClient, unlessMissing } from '../../kube/client.ts';

export interface Offer {
  /** `namespace/name` */
  readonly service: string;
  readonly node: string;
  /** Addresses of peers in cluster.yaml. */
  readonly peers: readonly string[];
}

/** Omits what goes only to the user's own BGPPeers. Throws the errors of KubeClient. */
export async function readOffers(kube: KubeClient, { services }: ClusterSpec): Promise<readonly Offer[]> {
  const statuses = await unlessMissing(kube.list('ServiceBGPStatus', { namespace: METALLB_NAMESPACE }));
  return (statuses?.items ?? []).flatMap(({ status }) => {
    const peers = (services?.bgp?.peers ?? []).filter((peer) => status?.peers?.includes(peerName(peer)));
    if (status?.node === undefined || peers.length === 0) return [];
    const service = `${status.serviceNamespace}/${status.serviceName}`;
    return [{ service, node: status.node, peers: peers.map(({ address }) => address) }];
  });
}
