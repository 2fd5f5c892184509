// Detached OpenPGP signatures by generated keys.
import { createHash, generateKeyPairSync, sign } from 'node:crypto';

export function newOpenPgpKey(type: 'rsa' | 'ed25519') {
  const isRsa = type === 'rsa';
  const { publicKey, privateKey } = isRsa
    ? generateKeyPairSync('rsa', { modulusLength: 2048 })
    : generateKeyPairSync('ed25519');
  const short = (value: number) => Buffer.from([value >> 8, value & 0xff]);
  const signatureOf = (content: Buffer, hash: 'sha1' | 'sha512' = 'sha512') => {
    const hashed = Buffer.from([4, 0, isRsa ? 1 : 22, hash === 'sha1' ? 2 : 10, 0, 0]);
    const signed = Buffer.concat([content, hashed, Buffer.from([4, 0xff, 0, 0, 0, hashed.length])]);
    const digest = createHash(hash).update(signed).digest();
    const raw = isRsa ? sign(hash, signed, privateKey) : sign(null, digest, privateKey);
    const numbers = (isRsa ? [raw] : [raw.subarray(0, 32), raw.subarray(32)])
      .map((number) => number.subarray(number.findIndex(Boolean)))
      .flatMap((number) => [short(number.length * 8), number]);
    const body = Buffer.concat([hashed, short(0), digest.subarray(0, 2), ...numbers]);
    const packet = Buffer.concat([Buffer.from([0x89]), short(body.length), body]).toString('base64');
    const armored = `-----BEGIN PGP SIGNATURE-----\nComment: test\n\n${packet}\n=AAAA\n-----END PGP SIGNATURE-----\n`;
    return { armored, beginsWithZero: raw[0] === 0 };
  };
  return { owner: `${type}@example.com`, fingerprint: 'ABCD', jwk: publicKey.export({ format: 'jwk' }), signatureOf };
}
