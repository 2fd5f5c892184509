// Whether a host that quorate did not set up is part of a cluster, and of which.
import { caHash, certificatesIn, tryParseCertificate } from '../../pki/inspect.ts';
import type { MachineFacts } from './facts.ts';

/** False for a host that has only kubeadm's packages. */
export function hasJoined({ layout }: Pick<MachineFacts, 'layout'>): boolean {
  return (
    layout.node?.server !== undefined || layout.apiServer !== undefined || (layout.member?.peerUrls.length ?? 0) > 0
  );
}

/** False for a host that was reinstalled or wiped. */
export function hasClusterFiles(facts: MachineFacts): boolean {
  return hasJoined(facts) || facts.certificates[facts.layout.caFile] !== undefined;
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
