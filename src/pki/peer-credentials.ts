import { createCa } from './certificate.ts';

/** The hosts' clocks may be behind this one. */
const BACKDATE_MS = 86_400_000;

/** A certificate and its key for one connection between two machines. Both need it (scripts/lib/peer-tls.sh). */
export async function peerCredentials(commonName: string): Promise<string> {
  const { certificate, privateKey } = await createCa(commonName, Date.now() - BACKDATE_MS);
  return certificate + privateKey;
}
