// The keys of CMS archives: P-384 in PEM, as openssl reads and writes them.
import { createCipheriv, createPrivateKey, createPublicKey, generateKeyPair, pbkdf2, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import type { AsnType } from 'asn1js';
import { QuorateError } from '../core/errors.ts';
import { decodeText } from '../core/files/user-file.ts';
import type { CipherKeys } from './cipher.ts';

const PEM = { type: 'pkcs8', format: 'pem' } as const;
const LOCKED = 'ENCRYPTED PRIVATE KEY';
/** The encrypted key is stored in the unencrypted label file, so guessing the passphrase must be slow. */
const ITERATIONS = 600_000;
/** The least that NIST SP 800-132 allows. */
const SALT_BYTES = 16;
/** openssl truncates longer passphrases. */
const MAX_PASSPHRASE_BYTES = 1023;
const PBES2 = '1.2.840.113549.1.5.13';
const PBKDF2 = '1.2.840.113549.1.5.12';
const HMAC_SHA256 = '1.2.840.113549.2.9';
const AES_256_CBC = '2.16.840.1.101.3.4.1.42';

export const cmsKeys: CipherKeys = {
  keyFileSuffix: '.pem',
  newIdentity,
  identitiesIn: (text) => text.match(/-----BEGIN (EC |)PRIVATE KEY-----[^-]+-----END \1PRIVATE KEY-----/g) ?? [],
  recipientOf,
  lock,
  isLocked: (content) => Buffer.from(content).includes(`-----BEGIN ${LOCKED}-----`),
  unlock: async (content, passphrase) => `${createPrivateKey({ key: decodeText(content), passphrase }).export(PEM)}`,
};

async function newIdentity(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)('ec', { namedCurve: 'P-384' });
  return privateKey.export(PEM).toString().trim();
}

async function recipientOf(identity: string): Promise<string> {
  try {
    return createPublicKey(identity).export({ type: 'spki', format: 'der' }).toString('base64');
  } catch (cause) {
    throw new QuorateError('SEALING_KEY_UNUSABLE', 'the private key of the backups is damaged', { cause });
  }
}

/** PKCS #8 with PBES2 (RFC 8018). Node.js and OpenSSL 3.0 read it, but write it only with a salt of 8 bytes. */
async function lock(identity: string, passphrase: string): Promise<string> {
  if (Buffer.byteLength(passphrase) > MAX_PASSPHRASE_BYTES) {
    throw new QuorateError(
      'USAGE',
      `the passphrase is longer than the ${MAX_PASSPHRASE_BYTES} bytes that openssl reads`,
      {
        hint: 'use a shorter passphrase: quorate backup key create --passphrase-file FILE',
      },
    );
  }
  const [salt, iv] = [randomBytes(SALT_BYTES), randomBytes(16)];
  const cipher = createCipheriv('aes-256-cbc', await promisify(pbkdf2)(passphrase, salt, ITERATIONS, 32, 'sha256'), iv);
  const key = createPrivateKey(identity).export({ type: 'pkcs8', format: 'der' });
  const { Integer, Null, ObjectIdentifier, OctetString, Sequence } = await import('asn1js');
  const sequence = (...value: AsnType[]) => new Sequence({ value });
  const octets = (valueHex: Buffer) => new OctetString({ valueHex });
  const algorithm = (value: string, parameters: AsnType) => sequence(new ObjectIdentifier({ value }), parameters);
  const hmac = algorithm(HMAC_SHA256, new Null());
  const derivation = algorithm(PBKDF2, sequence(octets(salt), new Integer({ value: ITERATIONS }), hmac));
  const scheme = algorithm(PBES2, sequence(derivation, algorithm(AES_256_CBC, octets(iv))));
  const locked = sequence(scheme, octets(Buffer.concat([cipher.update(key), cipher.final()])));
  const lines = Buffer.from(locked.toBER())
    .toString('base64')
    .replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${LOCKED}-----\n${lines}-----END ${LOCKED}-----\n`;
}
