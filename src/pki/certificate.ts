// Issues certificates as kubeadm does (cmd/kubeadm/app/util/pkiutil/pki_helpers.go: NewSelfSignedCACert,
// NewSignedCert).
import { createPrivateKey, createPublicKey, generateKeyPair, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { promisify } from 'node:util';
import { QuorateError } from '../core/errors.ts';
import { encodeName, encodeValidity, fieldsOf, signCertificate, signRequest } from './encoding.ts';
import { caExtensions, leafExtensions, type Usage, withAlternativeNames } from './extensions.ts';
import { parseCertificate } from './inspect.ts';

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
  const { key, privateKey, publicKey } = await newKey();
  const name = encodeName(commonName, []);
  const fields = {
    issuer: name,
    validity: validity(nowMs, CA_TTL_MS),
    subject: name,
    publicKey,
    extensions: withAlternativeNames(caExtensions(publicKey), [commonName]),
  };
  return { certificate: signCertificate(fields, key), privateKey };
}

/** Throws PKI_INVALID for a key that cannot sign. */
export async function loadCa(ca: KeyPair): Promise<Issuer> {
  const { subject: issuer, extensions } = fieldsOf(ca.certificate);
  const endMs = Date.parse(parseCertificate(ca.certificate).validTo);
  const signingKey = signingKeyOf(ca.privateKey);
  return async (request, nowMs) => {
    const { privateKey, publicKey } = await newKey();
    const fields = {
      issuer,
      validity: validity(nowMs, request.ttlMs ?? LEAF_TTL_MS, endMs),
      subject: encodeName(request.commonName, request.organizations),
      publicKey,
      extensions: withAlternativeNames(leafExtensions(request.usages, extensions), inKubeadmOrder(request.sans)),
    };
    return { certificate: signCertificate(fields, signingKey), privateKey };
  };
}

/** A request for a certificate (PKCS #10, PEM), signed with the key that it is for. */
export async function certificateRequest(
  privateKey: string,
  { commonName, organizations }: Pick<LeafRequest, 'commonName' | 'organizations'>,
): Promise<string> {
  const key = signingKeyOf(privateKey);
  return signRequest(encodeName(commonName, organizations), publicKeyDer(key), key);
}

function validity(nowMs: number, ttlMs: number, latestMs = Infinity): Buffer {
  const now = Math.floor(nowMs / 1000) * 1000;
  return encodeValidity(new Date(now - BACKDATE_MS), new Date(Math.min(now + ttlMs, latestMs)));
}

/** Sorted names, then addresses, so that certificates can be compared with kubeadm's as text. */
function inKubeadmOrder(sans: readonly string[]): readonly string[] {
  return [...sans.filter((san) => isIP(san) === 0).sort(), ...sans.filter((san) => isIP(san) !== 0)];
}

const generate = promisify(generateKeyPair);

/**
 * A new ECDSA P-256 key in SEC 1 form, as kubeadm writes it under `encryptionAlgorithm: ECDSA-P256`. It takes a
 * hundredth of the time of an RSA 2048 key.
 */
export async function newPrivateKey(): Promise<string> {
  return (await newKey()).privateKey;
}

/** In all forms at once: OpenSSL takes longer to parse a key than to make one. */
async function newKey(): Promise<{ key: KeyObject; privateKey: string; publicKey: Buffer }> {
  const { privateKey: key } = await generate('ec', { namedCurve: 'P-256' });
  return { key, privateKey: key.export({ type: 'sec1', format: 'pem' }).toString(), publicKey: publicKeyDer(key) };
}

/** PEM ("PUBLIC KEY"). */
export function publicKeyOf(privateKeyPem: string): string {
  return createPublicKey(privateKeyPem).export({ type: 'spki', format: 'pem' }).toString();
}

function publicKeyDer(privateKey: KeyObject): Buffer {
  return createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
}

/** OpenSSL's names for P-256, P-384 and P-521. */
export const CURVES: readonly string[] = ['prime256v1', 'secp384r1', 'secp521r1'];

/** kubeadm's CAs have RSA keys by default, so those work too. Throws PKI_INVALID for other kinds. */
export function signingKeyOf(privateKeyPem: string): KeyObject {
  const key = createPrivateKey(privateKeyPem);
  if (key.asymmetricKeyType === 'rsa' || CURVES.includes(key.asymmetricKeyDetails?.namedCurve ?? '')) return key;
  throw new QuorateError('PKI_INVALID', `the CA has a key of type ${key.asymmetricKeyType}; use ECDSA or RSA`);
}
