// Detached OpenPGP signatures of version 4 (RFC 9580, 5.2.3) by pinned RSA and Ed25519 keys.
import { createHash, createPublicKey, verify, type webcrypto } from 'node:crypto';

export interface OpenPgpKey {
  readonly owner: string;
  /** Of the key or subkey that signs, as gpg shows it. */
  readonly fingerprint: string;
  readonly jwk: webcrypto.JsonWebKey;
}

interface Signature {
  readonly hash: string;
  /** Signed together with the content, and appended to it. */
  readonly trailer: Buffer;
  /** One number for RSA, two for Ed25519. */
  readonly numbers: readonly Buffer[];
}

const SIGNATURE_PACKET = 2;
const VERSION = 4;
const BINARY_DOCUMENT = 0;
/** Without MD5 and SHA-1, which have collisions. */
const HASHES: Readonly<Record<number, string>> = { 8: 'sha256', 9: 'sha384', 10: 'sha512' };

/** Returns who signed the content. Throws an Error with a short reason. */
export function verifyOpenPgp(content: Buffer, armored: string, keys: readonly OpenPgpKey[]): string {
  const signature = parseSignature(packetBody(withoutArmor(armored)));
  const signed = Buffer.concat([content, signature.trailer]);
  const key = keys.find(({ jwk }) => isSignedBy(signed, signature, jwk));
  if (key !== undefined) return `${key.owner} (${key.fingerprint})`;
  throw new Error(
    `it does not match the content, or was not made by any of ${keys.map(({ owner }) => owner).join(', ')}`,
  );
}

function isSignedBy(signed: Buffer, { hash, numbers }: Signature, jwk: webcrypto.JsonWebKey): boolean {
  const key = createPublicKey({ key: jwk, format: 'jwk' });
  const rsaBits = key.asymmetricKeyDetails?.modulusLength;
  if (rsaBits !== undefined) return verify(hash, signed, key, padded(numbers, Math.ceil(rsaBits / 8)));
  return verify(null, createHash(hash).update(signed).digest(), key, padded(numbers, 32));
}

/** OpenPGP drops leading zeros, and OpenSSL needs them. */
function padded(numbers: readonly Buffer[], bytes: number): Buffer {
  return Buffer.concat(numbers.flatMap((number) => [Buffer.alloc(Math.max(0, bytes - number.length)), number]));
}

function withoutArmor(text: string): Buffer {
  const [, block] = text.split(/-----(?:BEGIN|END) PGP SIGNATURE-----/);
  if (block === undefined) throw new Error('it is not an OpenPGP signature');
  // Headers have a colon, and the checksum begins with an equals sign.
  const lines = block.split('\n').filter((line) => !line.includes(':') && !line.startsWith('='));
  return Buffer.from(lines.join(''), 'base64');
}

/** The body of the first packet, whose header has one of two formats (RFC 9580, 4.2). */
function packetBody(data: Buffer): Buffer {
  const [header = 0, first = 0, second = 0] = data;
  const isLegacy = (header & 0x40) === 0;
  if ((isLegacy ? (header >> 2) & 0x0f : header & 0x3f) !== SIGNATURE_PACKET)
    throw new Error('it has no signature packet');
  const body = (start: number, length: number) => data.subarray(start, start + length);
  if (isLegacy) {
    const size = 1 << (header & 3);
    return body(1 + size, data.readUIntBE(1, size));
  }
  if (first < 192) return body(2, first);
  return first < 224 ? body(3, (first - 192) * 256 + second + 192) : body(6, data.readUInt32BE(2));
}

function parseSignature(body: Buffer): Signature {
  const [version, type, , hashId = 0] = body;
  const hash = HASHES[hashId];
  if (version !== VERSION || type !== BINARY_DOCUMENT || hash === undefined) {
    throw new Error(`OpenPGP signatures of version ${version}, type ${type} and hash ${hashId} are not accepted`);
  }
  const hashedEnd = 6 + body.readUInt16BE(4);
  const unhashedEnd = hashedEnd + 2 + body.readUInt16BE(hashedEnd);
  const end = Buffer.from([VERSION, 0xff, 0, 0, 0, 0]);
  end.writeUInt32BE(hashedEnd, 2);
  const numbers: Buffer[] = [];
  // Skips the two-byte digest prefix, which proves nothing.
  for (let at = unhashedEnd + 2; at < body.length && numbers.length < 2;) {
    const next = at + 2 + Math.ceil(body.readUInt16BE(at) / 8);
    numbers.push(body.subarray(at + 2, next));
    at = next;
  }
  return { hash, trailer: Buffer.concat([body.subarray(0, hashedEnd), end]), numbers };
}
