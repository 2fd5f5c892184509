// Bundle signatures: Ed25519 over SHA256SUMS, with keys in PEM files. Compatible with openssl.
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign as signBytes,
  verify as verifyBytes,
} from 'node:crypto';
import { rm } from 'node:fs/promises';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { createFile } from '../../core/files/atomic-file.ts';
import { expandHome } from '../../core/files/paths.ts';
import { readUserText } from '../../core/files/user-file.ts';

export interface SigningKey {
  /** The private key: it signs. */
  readonly path: string;
  /** The public key: it verifies, on other hosts. */
  readonly publicPath: string;
  /** SHA256:… of the public key. */
  readonly fingerprint: string;
}

/** Writes a new key pair. Throws FILE_EXISTS rather than overwrite a key that may have signed bundles. */
export async function createSigningKey(path: string): Promise<SigningKey> {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const [file, publicPath] = [expandHome(path), `${expandHome(path)}.pub`];
  await writeNew(file, privateKey.export({ type: 'pkcs8', format: 'pem' }), 0o600);
  try {
    await writeNew(publicPath, publicKey.export({ type: 'spki', format: 'pem' }), 0o644);
  } catch (error) {
    await rm(file);
    throw error;
  }
  return { path: file, publicPath, fingerprint: fingerprintOf(publicKey) };
}

async function writeNew(path: string, content: string | Buffer, mode: number): Promise<void> {
  try {
    await createFile(path, content, mode);
  } catch (error) {
    const isThere = (error as NodeJS.ErrnoException).code === 'EEXIST';
    if (isThere) throw new QuorateError('FILE_EXISTS', `${path} already exists`, { hint: 'choose another file name' });
    throw new QuorateError('USAGE', `cannot write ${path}: ${messageOf(error)}`, { hint: 'name another file' });
  }
}

/** Throws USAGE if the file is not a private Ed25519 key. */
export function readSigningKey(path: string): Promise<KeyObject> {
  return readKey(path, createPrivateKey, 'make one with: quorate artifacts create-key FILE');
}

/** Throws USAGE if the file is not an Ed25519 key. */
export function readVerificationKey(path: string): Promise<KeyObject> {
  return readKey(path, createPublicKey, 'name the .pub file of the key that signed the bundle');
}

async function readKey(path: string, parse: (pem: string) => KeyObject, hint: string): Promise<KeyObject> {
  const refuse = (why: string, cause?: unknown) => new QuorateError('USAGE', `${path} ${why}`, { hint, cause });
  const pem = await readUserText(expandHome(path)).catch((error: unknown) => {
    throw refuse(`cannot be read: ${messageOf(error)}`, error);
  });
  let key: KeyObject;
  try {
    key = parse(pem);
  } catch (error) {
    throw refuse('contains no PEM key', error);
  }
  if (key.asymmetricKeyType !== 'ed25519') throw refuse(`is a key for ${key.asymmetricKeyType}, not for Ed25519`);
  return key;
}

export function fingerprintOf(key: KeyObject): string {
  const publicKey = key.type === 'private' ? createPublicKey(key) : key;
  const digest = createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64');
  return `SHA256:${digest.replace(/=+$/, '')}`;
}

export function signatureOf(content: Uint8Array, key: KeyObject): Uint8Array {
  return signBytes(null, content, key);
}

export function isSignedBy(content: Uint8Array, signature: Uint8Array, key: KeyObject): boolean {
  return verifyBytes(null, content, key, signature);
}
