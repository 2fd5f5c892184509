// The chain above an intermediate CA. It has a file of its own: Kubernetes and etcd accept the clients of every
// certificate in ca.crt, so a root in there would admit every other intermediate of the company.
import { caBundleDigest, certificatesIn, hasSigned, parseCertificate, tryParseCertificate } from './inspect.ts';
import { CA_COMMON_NAMES, type CaName, certificatePath, chainPath } from './names.ts';

type PemByPath = Readonly<Record<string, string | undefined>>;

/** A PKI team may need weeks to issue the next CA, and a rotation needs a new kubeconfig for every user. */
export const CA_WARNING_DAYS = 90;

export function isSelfSigned(pem: string): boolean {
  const certificate = parseCertificate(pem);
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}

/** Whether quorate or kubeadm made the first CA of a bundle. A damaged one counts as made. */
export function isGenerated(name: CaName, bundle: string): boolean {
  const subject = tryParseCertificate(bundle)?.subject;
  return subject === undefined || (subject === `CN=${CA_COMMON_NAMES[name]}` && isSelfSigned(bundle));
}

/** Renewed CAs can share a key. The one that ends last comes first. */
export function latestFirst(certificates: readonly string[]): readonly string[] {
  return [...certificates].sort((a, b) => endMsOf(b) - endMsOf(a));
}

const endMsOf = (pem: string): number => tryParseCertificate(pem)?.notAfter.getTime() ?? 0;

/** The first certificate of `ca`, then its issuers among `bundle`, as far as they go. */
export function chainOf(ca: string, bundle = ''): readonly string[] {
  const readable = (pem: string) => certificatesIn(pem).filter((one) => tryParseCertificate(one) !== undefined);
  const pool = latestFirst(readable(bundle));
  const chain = readable(ca).slice(0, 1);
  for (let last = chain[0]; last !== undefined && !isSelfSigned(last);) {
    const child = parseCertificate(last);
    const issuers = pool.filter((one) => !chain.includes(one) && hasSigned(parseCertificate(one), child));
    // A root may also be cross-signed by a CA that is not in the bundle.
    last = issuers.find(isSelfSigned) ?? issuers[0];
    if (last !== undefined) chain.push(last);
  }
  return chain;
}

/**
 * The content of a chain file; undefined for a root. The certificate that expires first comes first, because lists,
 * checks and metrics read only a file's first certificate.
 */
export function chainFileOf(chain: readonly string[]): string | undefined {
  return chain.length < 2 ? undefined : [...chain].sort((a, b) => endMsOf(a) - endMsOf(b)).join('');
}

/** What a server presents after its own certificate, so that a client needs only the root. */
export function intermediatesOf(ca: string, chain: string | undefined): string {
  return chain === undefined
    ? ''
    : chainOf(ca, chain)
        .filter((pem) => !isSelfSigned(pem))
        .join('');
}

/** In the last stage of a rotation to a root, the chain file is still there, and holds only that root. */
export function hasChain(certificates: PemByPath, name: CaName): boolean {
  const chain = certificates[chainPath(name)];
  return chain !== undefined && caBundleDigest(chain) !== caBundleDigest(certificates[certificatePath(name)]);
}

/** The file with which pods verify the API server. Clients that use OpenSSL, such as Python's, need the root. */
export function serverTrustPath(certificates: PemByPath): string {
  return hasChain(certificates, 'ca') ? chainPath('ca') : certificatePath('ca');
}

/** Each certificate once, in the order of its first appearance. */
export function mergeBundles(...bundles: readonly string[]): string {
  return [...new Set(bundles.flatMap(certificatesIn))].join('');
}
