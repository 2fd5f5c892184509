// Issues certificates as kubeadm does (cmd/kubeadm/app/util/pkiutil/pki_helpers.go: NewSelfSignedCACert,
// NewSignedCert).
import { createPrivateKey, createPublicKey, generateKeyPair, type KeyObject, randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { promisify } from 'node:util';
import type { Extension, Name, X509CertificateCreateWithKeyParams } from '@peculiar/x509';
import { QuorateError } from '../core/errors.ts';
import { canonicalSan } from './inspect.ts';

/** Loaded on first use. */
type X509Library = typeof import('./x509.ts');

const DAY_MS = 86_400_000;
/** kubeadm's CACertificateValidityPeriod. */
export const CA_TTL_MS = 3650 * DAY_MS;
/** kubeadm's CertificateValidityPeriod. */
export const LEAF_TTL_MS = 365 * DAY_MS;
/** Machines whose clock is a little behind accept new certificates (CertificateBackdate). */
export const BACKDATE_MS = 5 * 60_000;

/** Both PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly privateKey: string;
}

export interface Ca extends KeyPair {
  /** The content of its chain file. Absent for a self-signed CA. */
  readonly chain?: string;
}

export type Usage = 'server' | 'client';

export interface LeafRequest {
  readonly commonName: string;
  /** Kubernetes reads them as groups. */
  readonly organizations: readonly string[];
  /** Host names and IP addresses. */
  readonly sans: readonly string[];
  readonly usages: readonly Usage[];
  /** Default: one year. No certificate outlives its CA. */
  readonly ttlMs?: number;
}

/** A CA that is ready to sign. Its key is parsed once for many certificates. */
export type Issuer = (request: LeafRequest, nowMs: number) => Promise<KeyPair>;

/** Makes a self-signed CA. Like kubeadm's, its common name is also a DNS name. */
export async function createCa(commonName: string, nowMs: number): Promise<KeyPair> {
  const x509 = await import('./x509.ts');
  const privateKey = await newPrivateKey();
  const publicKey = publicKeyDer(privateKey);
  const name = nameOf(x509, commonName, []);
  const certificate = await sign(x509, {
    ...validity(nowMs, CA_TTL_MS),
    subject: name,
    issuer: name,
    publicKey,
    signingKey: await importSigningKey(privateKey),
    extensions: [
      keyUsage(x509, true),
      new x509.BasicConstraintsExtension(true, undefined, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey, false, crypto),
      alternativeNames(x509, [commonName]),
    ],
  });
  return { certificate, privateKey };
}

/** Throws PKI_INVALID for a key that cannot sign. */
export async function loadCa(ca: KeyPair): Promise<Issuer> {
  const x509 = await import('./x509.ts');
  const certificate = new x509.X509Certificate(ca.certificate);
  const signingKey = await importSigningKey(ca.privateKey);
  const subjectKey = certificate.getExtension(x509.SubjectKeyIdentifierExtension);
  return async (request, nowMs) => {
    const privateKey = await newPrivateKey();
    const leaf = await sign(x509, {
      ...validity(nowMs, request.ttlMs ?? LEAF_TTL_MS, certificate.notAfter.getTime()),
      subject: nameOf(x509, request.commonName, request.organizations),
      issuer: certificate.subjectName,
      publicKey: publicKeyDer(privateKey),
      signingKey,
      extensions: [
        keyUsage(x509, false),
        extendedKeyUsage(x509, request.usages),
        new x509.BasicConstraintsExtension(false, undefined, true),
        ...(subjectKey ? [new x509.AuthorityKeyIdentifierExtension(subjectKey.keyId)] : []),
        ...(request.sans.length > 0 ? [alternativeNames(x509, request.sans)] : []),
      ],
    });
    return { certificate: leaf, privateKey };
  };
}

/** A request for a certificate (PKCS #10, PEM), signed with the key that it is for. */
export async function certificateRequest(
  privateKey: string,
  { commonName, organizations }: Pick<LeafRequest, 'commonName' | 'organizations'>,
): Promise<string> {
  const x509 = await import('./x509.ts');
  const signingKey = await importSigningKey(privateKey);
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256' };
  const publicKey = await crypto.subtle.importKey('spki', publicKeyDer(privateKey), algorithm, true, ['verify']);
  const request = await x509.Pkcs10CertificateRequestGenerator.create(
    {
      name: nameOf(x509, commonName, organizations),
      keys: { privateKey: signingKey, publicKey },
      signingAlgorithm: { name: 'ECDSA', hash: 'SHA-256' },
    },
    crypto,
  );
  return `${request.toString('pem')}\n`;
}

export async function sign(x509: X509Library, params: Omit<X509CertificateCreateWithKeyParams, 'serialNumber'>) {
  const serialNumber = newSerialNumber();
  const certificate = await x509.X509CertificateGenerator.create({ ...params, serialNumber }, crypto);
  return `${certificate.toString('pem')}\n`;
}

/** 126 random bits; the leading 01 keeps the number positive and its length fixed (RFC 5280: at most 20 octets). */
function newSerialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x3f) | 0x40;
  return bytes.toString('hex');
}

function validity(nowMs: number, ttlMs: number, latestMs = Infinity): { notBefore: Date; notAfter: Date } {
  const now = Math.floor(nowMs / 1000) * 1000;
  return { notBefore: new Date(now - BACKDATE_MS), notAfter: new Date(Math.min(now + ttlMs, latestMs)) };
}

function nameOf(x509: X509Library, commonName: string, organizations: readonly string[]): Name {
  const groups = organizations.map((organization) => ({ O: [attribute(organization)] }));
  return new x509.Name([...groups, { CN: [attribute(commonName)] }]);
}

/** Typed as Go does it; a bare string would be parsed as an RFC 4514 expression. */
function attribute(value: string): { printableString: string } | { utf8String: string } {
  return /^[A-Za-z0-9 '()+,\-./:=?]*$/.test(value) ? { printableString: value } : { utf8String: value };
}

/** kubeadm sets key encipherment for ECDSA too, and checkers compare. */
function keyUsage(x509: X509Library, isCa: boolean): Extension {
  const { digitalSignature, keyEncipherment, keyCertSign } = x509.KeyUsageFlags;
  return new x509.KeyUsagesExtension(digitalSignature | keyEncipherment | (isCa ? keyCertSign : 0), true);
}

function extendedKeyUsage(x509: X509Library, usages: readonly Usage[]): Extension {
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  return new x509.ExtendedKeyUsageExtension(usages.map((usage) => (usage === 'server' ? serverAuth : clientAuth)));
}

/** Sorted names, then addresses: kubeadm's order, so that certificates can be compared as text. */
function alternativeNames(x509: X509Library, sans: readonly string[]): Extension {
  const names = sans.filter((san) => isIP(san) === 0).sort();
  const addresses = sans.filter((san) => isIP(san) !== 0).map(canonicalSan);
  return new x509.SubjectAlternativeNameExtension([
    ...names.map((value) => ({ type: 'dns' as const, value })),
    ...addresses.map((value) => ({ type: 'ip' as const, value })),
  ]);
}

const generate = promisify(generateKeyPair);

/**
 * A new ECDSA P-256 key in SEC 1 form, as kubeadm writes it under `encryptionAlgorithm: ECDSA-P256`. It takes a
 * hundredth of the time of an RSA 2048 key.
 */
export async function newPrivateKey(): Promise<string> {
  const { privateKey } = await generate('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'sec1', format: 'pem' }).toString();
}

/** PEM ("PUBLIC KEY"). */
export function publicKeyOf(privateKeyPem: string): string {
  return createPublicKey(privateKeyPem).export({ type: 'spki', format: 'pem' }).toString();
}

function publicKeyDer(privateKeyPem: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array(createPublicKey(privateKeyPem).export({ type: 'spki', format: 'der' }));
}

/** kubeadm's CAs have RSA keys by default, so those work too. Throws PKI_INVALID for other kinds. */
export async function importSigningKey(privateKeyPem: string): Promise<CryptoKey> {
  const key = createPrivateKey(privateKeyPem);
  const der = key.export({ type: 'pkcs8', format: 'der' });
  return crypto.subtle.importKey('pkcs8', der, signingAlgorithm(key), false, ['sign']);
}

/** OpenSSL's names for the curves that WebCrypto supports. */
export const CURVES: Readonly<Record<string, string>> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' };

function signingAlgorithm(key: KeyObject): EcKeyImportParams | RsaHashedImportParams {
  const curve = CURVES[key.asymmetricKeyDetails?.namedCurve ?? ''];
  if (curve !== undefined) return { name: 'ECDSA', namedCurve: curve };
  if (key.asymmetricKeyType === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
  throw new QuorateError('PKI_INVALID', `the CA has a key of type ${key.asymmetricKeyType}; use ECDSA or RSA`);
}
