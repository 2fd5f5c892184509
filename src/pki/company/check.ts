// Refuses a CA that Kubernetes, etcd, kubeadm or their clients would reject, before it reaches a machine.
import type { KeyObject } from 'node:crypto';
import type { X509Certificate } from '@peculiar/x509';
import { QuorateError } from '../../core/errors.ts';
import { shellQuote } from '../../core/text.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Ca, CURVES } from '../certificate.ts';
import { chainFileOf, chainOf, isSelfSigned, latestFirst } from '../chain.ts';
import { caHash, daysLeft, inspectCertificate, parseCertificate } from '../inspect.ts';
import { CA_TITLES, type CaName } from '../names.ts';
import { RENEW_BELOW_DAYS } from '../problems.ts';
import { certificatesOfFile, type GivenFile, keyOfFile } from './files.ts';
import { NAME_CONSTRAINTS, refuseExcludedNames } from './name-constraints.ts';

type X509Library = typeof import('../x509.ts');

export interface GivenFiles {
  readonly certFile: GivenFile;
  readonly keyFile: GivenFile;
}

/** The CA in these files, in the form in which machines hold it. Throws CA_REFUSED. */
export async function acceptCa(spec: ClusterSpec, name: CaName, files: GivenFiles, nowMs: number): Promise<Ca> {
  const { certFile, keyFile } = files;
  const [certificates, key] = [certificatesOfFile(certFile), keyOfFile(keyFile)];
  const [certificate] = latestFirst(certificates).filter((pem) => parseCertificate(pem).checkPrivateKey(key));
  if (certificate === undefined) {
    const text = `the key in ${keyFile.path} matches no certificate in ${certFile.path}`;
    const hint = 'name the key with which the request for this CA was made';
    throw new QuorateError('CA_REFUSED', `${text}: ${certificates.map(quoted).join(', ')}`, { hint });
  }
  const chain = chainOf(certificate, certificates.join(''));
  const x509 = await import('../x509.ts');
  for (const [depth, pem] of chain.entries()) {
    const link = { x509, pem, parsed: new x509.X509Certificate(pem), depth, name, nowMs, fips: spec.fips === true };
    const [problem, hint] = RULES.map((rule) => rule(link)).find((found) => found !== undefined) ?? [];
    if (problem) throw new QuorateError('CA_REFUSED', `${quoted(pem)} in ${certFile.path} ${problem}`, { hint });
  }
  refuseBrokenChain(certFile.path, chain.at(-1) ?? certificate, certificates);
  await refuseExcludedNames(spec, name, chain);
  const privateKey = key.export({ type: key.asymmetricKeyType === 'rsa' ? 'pkcs1' : 'sec1', format: 'pem' }).toString();
  return { certificate, privateKey, chain: chainFileOf(chain) };
}

const quoted = (pem: string): string => `"${inspectCertificate(pem).subject}"`;

/** The root's end and constraints count too, and clients that use OpenSSL need it. */
function refuseBrokenChain(path: string, last: string, certificates: readonly string[]): void {
  if (isSelfSigned(last)) return;
  const { issuer } = inspectCertificate(last);
  const hasNamesake = certificates.some((pem) => pem !== last && inspectCertificate(pem).subject === issuer);
  const why = hasNamesake ? 'has another key in the file, or may not sign certificates' : 'is not in the file';
  throw new QuorateError('CA_REFUSED', `the chain in ${path} ends at ${quoted(last)}: its issuer "${issuer}" ${why}`, {
    hint: `append the certificate of each issuer, up to the root: openssl x509 -in ISSUER.crt >> ${shellQuote(path)}`,
  });
}

/** One certificate of a chain. `depth` is 0 for the CA that the cluster signs with. */
interface Link {
  readonly x509: X509Library;
  readonly pem: string;
  readonly parsed: X509Certificate;
  readonly depth: number;
  readonly name: CaName;
  readonly nowMs: number;
  readonly fips: boolean;
}

type CaProblem = readonly [predicate: string, hint: string];

const RULES: readonly ((link: Link) => CaProblem | undefined)[] = [
  notCa,
  outsideValidity,
  unusableKey,
  weakSignature,
  missingUsage,
  unreadableForGo,
];

function notCa({ x509, pem, parsed, depth }: Link): CaProblem | undefined {
  // Old roots are of version 1, which has no extensions.
  const isOldRoot = depth > 0 && parsed.extensions.length === 0 && isSelfSigned(pem);
  if (!parseCertificate(pem).ca && !isOldRoot)
    return ['is not a CA certificate', 'ask for one with basicConstraints CA:TRUE and keyUsage keyCertSign'];
  const limit = parsed.getExtension(x509.BasicConstraintsExtension)?.pathLength;
  if (limit === undefined || depth <= limit) return undefined;
  return [`allows ${limit} CAs below it (pathlen), and the chain has ${depth}`, 'ask for a CA from a higher issuer'];
}

function outsideValidity({ pem, nowMs }: Link): CaProblem | undefined {
  const info = inspectCertificate(pem);
  if (info.notBefore.getTime() > nowMs)
    return [`is not valid before ${info.notBefore.toISOString()}`, "wait until then, or correct this host's clock"];
  const [days, day] = [daysLeft(info, nowMs), info.notAfter.toISOString().slice(0, 10)];
  if (days >= RENEW_BELOW_DAYS) return undefined;
  const when = days < 0 ? `expired on ${day}` : `expires on ${day}, within ${RENEW_BELOW_DAYS} days`;
  return [when, 'ask for a chain that is valid for longer'];
}

function unusableKey({ pem, depth, fips }: Link): CaProblem | undefined {
  const { publicKey } = parseCertificate(pem);
  const hint = 'ask for a CA with ECDSA on P-256, P-384 or P-521, or with RSA of 2048 bits or more and exponent 65537';
  const forbidden = fips ? whatFipsForbids(publicKey) : undefined;
  if (forbidden !== undefined) return [`has ${forbidden}, which FIPS 140-3 does not approve`, hint];
  const { asymmetricKeyType: type, asymmetricKeyDetails: { modulusLength = 0, namedCurve = '' } = {} } = publicKey;
  if (type === 'rsa') return modulusLength < 2048 ? [`has an RSA key of only ${modulusLength} bits`, hint] : undefined;
  // kubeadm, which renews the certificates, signs only with RSA and ECDSA.
  if (namedCurve in CURVES || (type === 'ed25519' && depth > 0)) return undefined;
  return [`has a key of type ${namedCurve || type}, which the cluster cannot use`, hint];
}

/** FIPS 186-5, sections 5.1 and 5.4. */
function whatFipsForbids({ asymmetricKeyDetails }: KeyObject): string | undefined {
  const { modulusLength: bits, publicExponent } = asymmetricKeyDetails ?? {};
  if (bits === undefined || publicExponent === undefined) return undefined;
  if (bits < 2048 || bits % 2 === 1) return `an RSA key of ${bits} bits`;
  return publicExponent > 65_536n ? undefined : `an RSA key with exponent ${publicExponent}`;
}

/** Nobody verifies the signature of a root. */
function weakSignature({ pem, parsed }: Link): CaProblem | undefined {
  const { name, hash } = parsed.signatureAlgorithm as { name: string; hash?: { name: string } };
  if (isSelfSigned(pem) || name === 'Ed25519' || /^SHA-(256|384|512)$/.test(hash?.name ?? '')) return undefined;
  return [`is signed with ${hash?.name ?? name}, which kubectl rejects`, 'ask for a signature with SHA-256 or better'];
}

const ANY_USAGE = '2.5.29.37.0';

/** Go applies the extended key usage of a CA to everything below it. */
function missingUsage({ x509, parsed, name }: Link): CaProblem | undefined {
  const usages = parsed.getExtension(x509.ExtendedKeyUsageExtension)?.usages;
  if (usages === undefined || usages.includes(ANY_USAGE)) return undefined;
  const needed = name === 'front-proxy-ca' ? (['clientAuth'] as const) : (['serverAuth', 'clientAuth'] as const);
  const missing = needed.filter((usage) => !usages.includes(x509.ExtendedKeyUsage[usage]));
  if (missing.length === 0) return undefined;
  return [`has an extendedKeyUsage without ${missing.join(' and ')}`, `ask for a CA with ${needed.join(' and ')}`];
}

/** Extensions that may be critical for crypto/x509: key usages, names, constraints, CRLs and policies. */
const KNOWN_TO_GO = [NAME_CONSTRAINTS, ...[15, 17, 19, 31, 32, 33, 36, 37, 54].map((arc) => `2.5.29.${arc}`)];
/** With a named curve, a public key of P-521 has 158 bytes. */
const MAX_NAMED_CURVE_BYTES = 158;

function unreadableForGo({ pem, parsed }: Link): CaProblem | undefined {
  const { serialNumber, publicKey } = parseCertificate(pem);
  const unknown = parsed.extensions.find(({ critical, type }) => critical && !KNOWN_TO_GO.includes(type));
  const isExplicit =
    publicKey.asymmetricKeyType === 'ec' && parsed.publicKey.rawData.byteLength > MAX_NAMED_CURVE_BYTES;
  const [what] = [
    ...(unknown ? [`the critical extension ${unknown.type}`] : []),
    ...(serialNumber.startsWith('-') ? ['a negative serial number'] : []),
    ...(isExplicit ? ['explicit curve parameters'] : []),
  ];
  return what === undefined ? undefined : [`has ${what}, which Kubernetes rejects`, `ask for a CA without ${what}`];
}

export interface CaInUse extends Pick<Ca, 'certificate' | 'chain'> {
  readonly name: CaName;
}

/**
 * Throws CA_REFUSED if the clients of one CA would also be clients of another: a user of the API could then write to
 * etcd, or pose as anyone through the front proxy's headers. `cas`: all that are trusted at the same time.
 */
export function refuseSharedCas(cas: readonly CaInUse[]): void {
  for (const upper of cas) {
    for (const lower of cas.filter(({ name }) => name !== upper.name)) {
      const depth = chainOf(lower.certificate, lower.chain).map(caHash).indexOf(caHash(upper.certificate));
      if (depth < 0) continue;
      const [one, other] = [CA_TITLES[upper.name], CA_TITLES[lower.name]];
      const relation = depth === 0 ? `has the same key as the ${other}` : `is an issuer of the ${other}`;
      const text = `the ${one} ${quoted(upper.certificate)} ${relation}, so it would accept the clients of both`;
      throw new QuorateError('CA_REFUSED', text, {
        hint: 'ask for a separate intermediate for each, or leave out etcdCA and frontProxyCA: quorate then generates them',
      });
    }
  }
}
