// Certificates (RFC 5280) and requests (RFC 2986) as DER. Node.js reads and signs them, but cannot write them.
import { type KeyObject, randomBytes, sign } from 'node:crypto';
import { bits, contentOf, integer, NULL, objectId, partsOf, sequence, set, TAGS, value } from '../core/der.ts';
import { QuorateError } from '../core/errors.ts';
import { parseCertificate } from './inspect.ts';

/** Each is a whole DER value, so a name is copied byte for byte: Go compares issuer and subject that way. */
export interface CertificateFields {
  readonly issuer: Buffer;
  readonly validity: Buffer;
  readonly subject: Buffer;
  readonly publicKey: Buffer;
  readonly extensions: readonly Buffer[];
}

const VERSION_TAG = 0xa0;
const EXTENSIONS_TAG = 0xa3;
const VERSION_3 = value(VERSION_TAG, integer(2));
const REQUEST_VERSION_1 = integer(0);
const NO_ATTRIBUTES = value(0xa0, Buffer.alloc(0));
const COMMON_NAME = objectId('550403');
const ORGANIZATION = objectId('55040a');
const ECDSA_WITH_SHA256 = sequence(objectId('2a8648ce3d040302'));
const RSA_WITH_SHA256 = sequence(objectId('2a864886f70d01010b'), NULL);

/** Of the first certificate of a PEM text. Throws PKI_INVALID when there is none. */
export function fieldsOf(pem: string): CertificateFields {
  const [body] = partsOf(parseCertificate(pem).raw);
  // Version 1 leaves its number out.
  const fields = partsOf(body).filter(([tag]) => tag !== VERSION_TAG);
  const [_serial, _algorithm, issuer, validity, subject, publicKey, ...optional] = fields;
  if (!issuer || !validity || !subject || !publicKey)
    throw new QuorateError('PKI_INVALID', 'the certificate is not encoded as DER, so Kubernetes cannot read it');
  const extensions = partsOf(contentOf(optional.find(([tag]) => tag === EXTENSIONS_TAG)));
  return { issuer, validity, subject, publicKey, extensions };
}

/** PEM, with a new serial number. */
export function signCertificate(fields: CertificateFields, key: KeyObject): string {
  const body = sequence(
    VERSION_3,
    newSerialNumber(),
    algorithmOf(key),
    fields.issuer,
    fields.validity,
    fields.subject,
    fields.publicKey,
    value(EXTENSIONS_TAG, sequence(...fields.extensions)),
  );
  return signedPem('CERTIFICATE', body, key);
}

/** PEM. */
export function signRequest(subject: Buffer, publicKey: Buffer, key: KeyObject): string {
  return signedPem('CERTIFICATE REQUEST', sequence(REQUEST_VERSION_1, subject, publicKey, NO_ATTRIBUTES), key);
}

function signedPem(label: string, body: Buffer, key: KeyObject): string {
  const signed = sequence(body, algorithmOf(key), bits(sign('sha256', body, key)));
  const lines = signed.toString('base64').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

function algorithmOf(key: KeyObject): Buffer {
  return key.asymmetricKeyType === 'rsa' ? RSA_WITH_SHA256 : ECDSA_WITH_SHA256;
}

/** 126 random bits; the leading 01 keeps the number positive and its length fixed (RFC 5280: at most 20 octets). */
function newSerialNumber(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x3f) | 0x40;
  return value(TAGS.integer, bytes);
}

export function encodeName(commonName: string, organizations: readonly string[]): Buffer {
  const groups = organizations.map((organization) => attribute(ORGANIZATION, organization));
  return sequence(...groups, attribute(COMMON_NAME, commonName));
}

/** Typed as Go does it. */
function attribute(type: Buffer, text: string): Buffer {
  const tag = /^[A-Za-z0-9 '()+,\-./:=?]*$/.test(text) ? TAGS.printableString : TAGS.utf8String;
  return set(sequence(type, value(tag, Buffer.from(text))));
}

/** Rounds down to seconds. */
export function encodeValidity(notBefore: Date, notAfter: Date): Buffer {
  return sequence(time(notBefore), time(notAfter));
}

/** RFC 5280, 4.1.2.5: years before 2050 have two digits. */
function time(date: Date): Buffer {
  const text = Buffer.from(date.toISOString().replace(/[-:T]|\.\d+/g, ''));
  return date.getUTCFullYear() < 2050 ? value(TAGS.utcTime, text.subarray(2)) : value(TAGS.generalizedTime, text);
}
