// Whether a host is part of a cluster, and of which.
import { caHash, certificatesIn, tryParseCertificate } from '../../pki/inspect.ts';
import type { MachineFacts } from './facts.ts';

/** False for a host that has only packages or certificates, which `up` also gives to a new host. */
export function hasJoined({ layout }: Pick<MachineFacts, 'layout'>): boolean {
  return (
    layout.node?.server !== undefined || layout.apiServer !== undefined || (layout.member?.peerUrls.length ?? 0) > 0
  );
}

/** The hashes of the CAs that the host trusts as the cluster's. A bundle has several. */
export function caHashesOf({ layout, certificates }: MachineFacts): readonly string[] {
  return hashesIn(certificates[layout.caFile]);
}

export function hashesIn(bundle = ''): readonly string[] {
  return certificatesIn(bundle)
    .filter((pem) => tryParseCertificate(pem) !== undefined)
    .map(caHash);
}
