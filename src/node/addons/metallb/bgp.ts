// What services.bgp means to MetalLB's native BGP speaker.
import { type BgpPeer, type BgpSettings, ZONE_LABEL } from '../../../spec/settings/applications.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { scaleTimeoutFor } from '../../slow-machines.ts';

export const PEER_PREFIX = 'quorate-';
export const BGP_SECRET_NAME = 'quorate-bgp-password';

/** A speaker pauses for up to two minutes between attempts to connect. */
export const RECONNECT_MS = 180_000;

/** Survives a lost keepalive and a busy node, and still ends an outage within 10 s. MetalLB's default is 90. */
const HOLD_SECONDS = 6;

export function holdSecondsOf(spec: ClusterSpec): number {
  return spec.services?.bgp?.holdSeconds ?? scaleTimeoutFor(spec, HOLD_SECONDS);
}

/** A speaker resets the session of a renamed peer, so the name does not depend on the peer's place in the list. */
export function peerName({ address }: BgpPeer): string {
  return `${PEER_PREFIX}${address}`;
}

/** The routers that a node with these labels connects to. */
export function peersOf({ services }: ClusterSpec, labels: Readonly<Record<string, string>>): readonly BgpPeer[] {
  return (services?.bgp?.peers ?? []).filter(({ zones }) => zones?.some((zone) => zone === labels[ZONE_LABEL]) ?? true);
}

/** The `spec` of a BGPPeer. The native speaker rejects keepaliveTime, BFD and graceful restart. */
export function peerSpec(spec: ClusterSpec, bgp: BgpSettings, { address, asn, localASN, zones }: BgpPeer): object {
  return {
    myASN: localASN ?? bgp.localASN,
    peerASN: asn,
    peerAddress: address,
    holdTime: `${holdSecondsOf(spec)}s`,
    ...(zones && { nodeSelectors: [{ matchExpressions: [{ key: ZONE_LABEL, operator: 'In', values: zones }] }] }),
    ...(bgp.passwordFile !== undefined && { passwordSecret: { name: BGP_SECRET_NAME } }),
  };
}
