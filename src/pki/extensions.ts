// The extensions of kubeadm's certificates as DER (RFC 5280, 4.2.1).
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { bits, contentOf, objectId, octets, partsOf, sequence, TRUE, value } from '../core/der.ts';
import { canonicalSan } from './inspect.ts';

export type Usage = 'server' | 'client';

const SUBJECT_KEY_ID = objectId('551d0e');
const KEY_USAGE = objectId('551d0f');
const ALTERNATIVE_NAMES = objectId('551d11');
const BASIC_CONSTRAINTS = objectId('551d13');
const AUTHORITY_KEY_ID = objectId('551d23');
const EXTENDED_KEY_USAGE = objectId('551d25');
const USAGES: Readonly<Record<Usage, Buffer>> = {
  server: objectId('2b06010505070301'),
  client: objectId('2b06010505070302'),
};

const KEY_ID_TAG = 0x80;
const DNS_NAME_TAG = 0x82;
const IP_ADDRESS_TAG = 0x87;

/** digitalSignature and keyEncipherment. kubeadm sets the second for ECDSA too, and checkers compare. */
const LEAF_KEY_USAGE = bits(Buffer.of(0b1010_0000), 5);
/** Also keyCertSign. */
const CA_KEY_USAGE = bits(Buffer.of(0b1010_0100), 2);

export function caExtensions(publicKey: Buffer): readonly Buffer[] {
  return [
    critical(KEY_USAGE, CA_KEY_USAGE),
    critical(BASIC_CONSTRAINTS, sequence(TRUE)),
    extension(SUBJECT_KEY_ID, octets(keyIdOf(publicKey))),
  ];
}

/** `ofCa`: the extensions of the issuer. */
export function leafExtensions(usages: readonly Usage[], ofCa: readonly Buffer[]): readonly Buffer[] {
  const caKeyId = contentOf(payloadOf(find(ofCa, SUBJECT_KEY_ID)));
  return [
    critical(KEY_USAGE, LEAF_KEY_USAGE),
    extension(EXTENDED_KEY_USAGE, sequence(...usages.map((usage) => USAGES[usage]))),
    critical(BASIC_CONSTRAINTS, sequence()),
    ...(caKeyId.length > 0 ? [extension(AUTHORITY_KEY_ID, sequence(value(KEY_ID_TAG, caKeyId)))] : []),
  ];
}

/** Adds DNS names and IP addresses after the alternative names that are there. */
export function withAlternativeNames(extensions: readonly Buffer[], sans: readonly string[]): readonly Buffer[] {
  if (sans.length === 0) return extensions;
  const known = find(extensions, ALTERNATIVE_NAMES);
  const names = sequence(...partsOf(payloadOf(known)), ...sans.map(generalName));
  const encode = partsOf(known)[1]?.equals(TRUE) ? critical : extension;
  return [...extensions.filter((one) => one !== known), encode(ALTERNATIVE_NAMES, names)];
}

const extension = (id: Buffer, payload: Buffer): Buffer => sequence(id, octets(payload));
const critical = (id: Buffer, payload: Buffer): Buffer => sequence(id, TRUE, octets(payload));
const payloadOf = (encoded: Buffer | undefined): Buffer => contentOf(partsOf(encoded).at(-1));

function find(extensions: readonly Buffer[], id: Buffer): Buffer | undefined {
  return extensions.find((one) => partsOf(one)[0]?.equals(id));
}

/** RFC 5280, 4.2.1.2: SHA-1 of the key, without the byte that counts unused bits. */
function keyIdOf(publicKey: Buffer): Buffer {
  const [_algorithm, key] = partsOf(publicKey);
  return createHash('sha1').update(contentOf(key).subarray(1)).digest();
}

function generalName(san: string): Buffer {
  if (isIP(san) === 0) return value(DNS_NAME_TAG, Buffer.from(san));
  return value(IP_ADDRESS_TAG, isIP(san) === 4 ? Buffer.from(san.split('.').map(Number)) : ipv6Bytes(san));
}

function ipv6Bytes(address: string): Buffer {
  const digits = canonicalSan(address).replace(/\w+/g, (group) => group.padStart(4, '0'));
  const [head = '', tail = ''] = digits.split('::').map((half) => half.replaceAll(':', ''));
  return Buffer.from(head + tail.padStart(32 - head.length, '0'), 'hex');
}
