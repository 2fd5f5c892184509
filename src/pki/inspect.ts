// Reads certificates: what one says, when it expires, who signed it, and which ones a PEM text holds.
import { createHash, X509Certificate } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { messageOf, QuorateError } from '../core/errors.ts';
import { memoizeByObject, memoizeByText } from '../core/per-object.ts';
import { count } from '../core/terminal/format.ts';

export interface CertificateInfo {
  /** `O=system:nodes, CN=system:node:cp1`, in the certificate's own order. */
  readonly subject: string;
  readonly commonName: string;
  readonly organizations: readonly string[];
  /** DNS names, and IP addresses in their shortest form. */
  readonly sans: readonly string[];
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** Written like `subject`. It identifies nothing: the CAs of all clusters have the same name. */
  readonly issuer: string;
  /** Upper-case hex. */
  readonly serial: string;
  /** Lower-case hex SHA-256 of the certificate (DER). */
  readonly fingerprint: string;
}

const DAY_MS = 86_400_000;

/** Reads the first certificate of a PEM text. Throws PKI_INVALID when there is none. */
export function inspectCertificate(pem: string): CertificateInfo {
  return infoOf(parseCertificate(pem));
}

const infoOf = memoizeByObject((certificate: X509Certificate): CertificateInfo => {
  const subject = certificate.toLegacyObject().subject as unknown as Record<string, string | string[] | undefined>;
  return {
    subject: oneLine(certificate.subject),
    commonName: listOf(subject.CN).at(-1) ?? '',
    organizations: listOf(subject.O),
    sans: parseSans(certificate.subjectAltName ?? ''),
    notBefore: new Date(certificate.validFrom),
    notAfter: new Date(certificate.validTo),
    issuer: oneLine(certificate.issuer),
    serial: certificate.serialNumber,
    fingerprint: createHash('sha256').update(certificate.raw).digest('hex'),
  };
});

/** Like inspectCertificate, but undefined for a missing or damaged certificate. */
export function tryParseCertificate(pem: string | undefined): CertificateInfo | undefined {
  if (pem === undefined || pem === '') return undefined;
  try {
    return inspectCertificate(pem);
  } catch {
    return undefined;
  }
}

/** Cache by PEM. Parsing is slow, and a CA is read again for every certificate that it issued. */
const parseOnce = memoizeByText((pem) => new X509Certificate(pem));

/** Throws PKI_INVALID for anything that is not a certificate. */
export function parseCertificate(pem: string): X509Certificate {
  try {
    return parseOnce(pem);
  } catch (cause) {
    throw new QuorateError('PKI_INVALID', `not a certificate in PEM form: ${messageOf(cause)}`, { cause });
  }
}

/** Whether the first certificate of `ca` signed the first one of `pem`. Unreadable ones count as signed. */
export function isIssuedBy(pem: string, ca: string): boolean {
  try {
    return hasSigned(parseCertificate(ca), parseCertificate(pem));
  } catch {
    return true;
  }
}

/** Decided by the signature: the CAs of all clusters have the same names. Several phases of a plan ask the same. */
export function hasSigned(ca: X509Certificate, certificate: X509Certificate): boolean {
  return verifierOf(ca)(certificate);
}

const verifierOf = memoizeByObject((ca: X509Certificate) =>
  memoizeByObject((leaf: X509Certificate) => leaf.checkIssued(ca) && leaf.verify(ca.publicKey)),
);

/** Whole days until it expires, rounded down; negative once it has expired. */
export function daysLeft(certificate: Pick<CertificateInfo, 'notAfter'>, nowMs: number = Date.now()): number {
  return Math.floor((certificate.notAfter.getTime() - nowMs) / DAY_MS);
}

/** `expired 3 days ago`, from the (negative) days left. */
export function describeExpiry(days: number): string {
  const ago = -days - 1;
  return ago <= 0 ? 'expired today' : `expired ${count(ago, 'day')} ago`;
}

/** When each certificate of a machine expires; undefined for unreadable ones. */
export const endsByPath = memoizeByObject((certificates: Readonly<Record<string, string>>) =>
  Object.entries(certificates).map(([path, pem]) => ({ path, endsMs: endOf(pem) })),
);

function endOf(pem: string): number | undefined {
  try {
    return Date.parse(parseCertificate(pem).validTo);
  } catch {
    return undefined;
  }
}

/**
 * The days left of a machine's certificates (PEM by path); 0 for unreadable ones. Parsed once for all callers: with
 * hundreds of machines, parsing is most of the work of `status`.
 */
export function daysLeftByPath(
  certificates: Readonly<Record<string, string>>,
  nowMs: number,
): readonly { readonly path: string; readonly days: number }[] {
  return endsByPath(certificates).map(({ path, endsMs }) => ({
    path,
    days: endsMs === undefined ? 0 : daysLeft({ notAfter: new Date(endsMs) }, nowMs),
  }));
}

/** As in `kubeadm join --discovery-token-ca-cert-hash`: SHA-256 of the public key (SubjectPublicKeyInfo). */
export function caHash(pem: string): string {
  const spki = parseCertificate(pem).publicKey.export({ type: 'spki', format: 'der' });
  return `sha256:${createHash('sha256').update(spki).digest('hex')}`;
}

/** Whether a certificate of a CA bundle has this caHash. A damaged one has none. */
export function hasCaHash(bundle: string, hash: string): boolean {
  return certificatesIn(bundle).some((pem) => {
    try {
      return caHash(pem) === hash;
    } catch {
      return false;
    }
  });
}

/** The certificates of a PEM text. A CA bundle holds two during a rotation. */
export function certificatesIn(pem: string): readonly string[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => `${block}\n`);
}

/** Hex SHA-256 of the set of certificates in a PEM text, in any order. Manifests contain it: a change restarts pods. */
export function caBundleDigest(pem: string | undefined): string {
  const prints = certificatesIn(pem ?? '').map((block) => {
    try {
      return parseCertificate(block).fingerprint256;
    } catch {
      return block;
    }
  });
  return createHash('sha256')
    .update([...new Set(prints)].sort().join('\n'))
    .digest('hex');
}

/**
 * One spelling for each name: lower case, IPv6 as in URLs. Node prints 0:0:0:0:0:0:0:1 where people write ::1, and
 * @peculiar/x509 2.2 encodes forms such as ::ffff:10.0.0.1 wrongly.
 */
export function canonicalSan(san: string): string {
  if (!isIPv6(san)) return san.toLowerCase();
  const withoutZone = san.replace(/%.*$/, '');
  return new URL(`http://[${withoutZone}]`).hostname.slice(1, -1);
}

/** Node's text: `DNS:kubernetes, IP Address:10.43.0.1`. */
function parseSans(text: string): string[] {
  return text.split(', ').flatMap((entry) => {
    const [, value] = /^(?:DNS|IP Address):(.+)$/.exec(entry) ?? [];
    return value === undefined ? [] : [canonicalSan(value)];
  });
}

function listOf(value: string | readonly string[] | undefined): readonly string[] {
  if (value === undefined) return [];
  return typeof value === 'string' ? [value] : value;
}

/** Node prints one attribute a line. */
function oneLine(name: string | undefined): string {
  return (name ?? '').split('\n').join(', ');
}
