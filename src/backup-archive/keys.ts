import { chmod, mkdir, readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { createFile, writeAtomic } from '../core/files/atomic-file.ts';
import { RefusedFile } from '../core/files/limits.ts';
import { stateDir } from '../core/files/paths.ts';
import { readUserText } from '../core/files/user-file.ts';
import type { CipherName } from '../spec/settings/backup-ciphers.ts';
import { ALL_CIPHERS, CIPHERS, cipherOfIdentity } from './ciphers.ts';

type Secrets = Pick<Context, 'redactor'>;

/** The path of a cluster's identities. Each cipher has its own file, so that age and openssl can read it. */
export function identityPath(cluster: string, cipher: CipherName): string {
  return join(stateDir(), 'keys', cluster + CIPHERS[cipher].keyFileSuffix);
}

/** Empty if the file does not exist. */
export async function findIdentities(cluster: string, cipher: CipherName, ctx?: Secrets): Promise<readonly string[]> {
  const identities = CIPHERS[cipher].identitiesIn(await keyFileText(cluster, cipher));
  for (const identity of identities) ctx?.redactor.add(identity);
  return identities;
}

async function keyFileText(cluster: string, cipher: CipherName): Promise<string> {
  const path = identityPath(cluster, cipher);
  return readUserText(path).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT') return '';
    if (!(cause instanceof RefusedFile)) throw cause;
    throw new QuorateError('SEALING_KEY_UNUSABLE', `cannot read ${path}: ${cause.message}`, { cause });
  });
}

/** A key that quorate has created. A key file can also have the user's own keys, which never leave this host. */
export interface CreatedKey {
  readonly identity: string;
  readonly recipient: string;
  /** ISO 8601. */
  readonly createdAt: string;
  /** As in a key file. Its comment marks the key as quorate's. */
  readonly text: string;
}

const CREATED_KEY =
  /^# Opens the backups of the cluster (\S+); made (\S+)\. Keep it safe\.\s+# public key: \S+([^#]+)/gm;

async function createdKey(cluster: string, identity: string, createdAt: string, ctx?: Secrets): Promise<CreatedKey> {
  ctx?.redactor.add(identity);
  const recipient = await recipientOf(identity);
  const text = `# Opens the backups of the cluster ${cluster}; made ${createdAt}. Keep it safe.\n# public key: ${recipient}\n${identity}\n`;
  return { identity, recipient, createdAt, text };
}

async function newKey(cluster: string, cipher: CipherName, ctx?: Secrets): Promise<CreatedKey> {
  return createdKey(cluster, await CIPHERS[cipher].newIdentity(), new Date().toISOString(), ctx);
}

export async function createdKeysIn(text: string, cluster: string, ctx?: Secrets): Promise<readonly CreatedKey[]> {
  const keys = [...text.replaceAll('\r', '').matchAll(CREATED_KEY)].flatMap(([, name, createdAt = '', rest = '']) => {
    const [identity] = identitiesIn(rest);
    return name === cluster && identity !== undefined ? [createdKey(cluster, identity, createdAt, ctx)] : [];
  });
  return newestFirst(await Promise.all(keys));
}

/** Each key once. */
export function newestFirst(keys: readonly CreatedKey[]): readonly CreatedKey[] {
  const unique = new Map(keys.map((key) => [key.recipient, key]));
  return [...unique.values()].sort((a, b) => b.createdAt.localeCompare(a.createdAt));
}

/** Those on this host, the newest first. */
export async function findCreatedKeys(
  cluster: string,
  cipher: CipherName,
  ctx?: Secrets,
): Promise<readonly CreatedKey[]> {
  return createdKeysIn(await keyFileText(cluster, cipher), cluster, ctx);
}

/** Adds keys to the files of this host. Returns whether one was missing. */
export async function keepKeys(cluster: string, keys: readonly CreatedKey[]): Promise<boolean> {
  let hasAdded = false;
  for (const cipher of Object.keys(CIPHERS) as CipherName[]) {
    const before = await keyFileText(cluster, cipher);
    const after = withKeys(before, cipher, keys);
    if (after === before) continue;
    await makePrivateDirectory(identityPath(cluster, cipher));
    await writeAtomic(identityPath(cluster, cipher), after, 0o600);
    hasAdded = true;
  }
  return hasAdded;
}

/** The text of a key file, with the keys of its cipher that it lacks. */
function withKeys(text: string, cipher: CipherName, keys: readonly CreatedKey[]): string {
  const known = CIPHERS[cipher].identitiesIn(text.replaceAll('\r', ''));
  const added = newestFirst(keys).filter(
    ({ identity }) => cipherOfIdentity(identity) === CIPHERS[cipher] && !known.includes(identity),
  );
  return added.length === 0 ? text : [text.replace(/[^\n]$/, '$&\n'), ...added.map((key) => key.text)].join('');
}

/** Creates a further key on this host. */
export async function addKey(cluster: string, cipher: CipherName, ctx?: Secrets): Promise<CreatedKey> {
  const key = await newKey(cluster, cipher, ctx);
  await keepKeys(cluster, [key]);
  return key;
}

/** Older backups of a cluster may have another cipher than its new ones. */
export async function findAllIdentities(cluster: string, ctx?: Secrets): Promise<readonly string[]> {
  const ciphers = Object.keys(CIPHERS) as CipherName[];
  return (await Promise.all(ciphers.map((cipher) => findIdentities(cluster, cipher, ctx)))).flat();
}

/** The public half of an identity. */
export async function recipientOf(identity: string): Promise<string> {
  return cipherOfIdentity(identity).recipientOf(identity);
}

export interface BackupIdentity {
  readonly identity: string;
  readonly recipient: string;
  readonly isNew: boolean;
}

/**
 * The cluster's newest identity on this host, created if missing. It is written to disk before use: a lost key
 * loses its backups. Concurrent processes get the same identity.
 */
export async function ensureIdentity(cluster: string, cipher: CipherName, ctx?: Secrets): Promise<BackupIdentity> {
  const [newest] = await findCreatedKeys(cluster, cipher, ctx);
  const known = newest?.identity ?? (await findIdentities(cluster, cipher, ctx))[0];
  if (known !== undefined) return { identity: known, recipient: await recipientOf(known), isNew: false };
  const { identity, recipient, text } = await newKey(cluster, cipher, ctx);
  if (await writeOnce(identityPath(cluster, cipher), text)) return { identity, recipient, isNew: true };
  const [winner] = await findIdentities(cluster, cipher, ctx);
  if (winner !== undefined) return { identity: winner, recipient: await recipientOf(winner), isNew: false };
  throw new QuorateError('SEALING_KEY_UNUSABLE', `${identityPath(cluster, cipher)} contains no identity`);
}

async function makePrivateDirectory(file: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await chmod(dirname(file), 0o700);
}

/** Writes a private file atomically. Returns false if the file already exists. */
async function writeOnce(path: string, text: string): Promise<boolean> {
  await makePrivateDirectory(path);
  try {
    await createFile(path, text, 0o600);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** Returns text that `age -d` or `openssl pkey` can decrypt too. */
export async function encryptIdentity(identity: string, passphrase: string): Promise<string> {
  return cipherOfIdentity(identity).lock(identity, passphrase);
}

/** Decrypts a key file with the first passphrase that works. Throws SEALING_KEY_UNUSABLE. */
export async function decryptIdentity(
  ctx: Secrets,
  locked: string | Uint8Array,
  passphrases: readonly string[],
): Promise<string> {
  const content = typeof locked === 'string' ? Buffer.from(locked) : locked;
  const cipher = ALL_CIPHERS.find(({ isLocked }) => isLocked(content));
  let cause: unknown;
  for (const passphrase of passphrases) {
    ctx.redactor.add(passphrase);
    try {
      const [identity] = identitiesIn((await cipher?.unlock(content, passphrase)) ?? '');
      if (identity === undefined) break;
      ctx.redactor.add(identity);
      return identity;
    } catch (error) {
      cause = error;
    }
  }
  const why =
    cause === undefined
      ? 'the locked file is not an age identity or a private key in PEM'
      : 'the passphrase does not unlock the key';
  throw new QuorateError('SEALING_KEY_UNUSABLE', why, { cause });
}

/** The identities in the text of a key file. */
export function identitiesIn(text: string): readonly string[] {
  return ALL_CIPHERS.flatMap((cipher) => cipher.identitiesIn(text));
}

/** Whether a key file is itself encrypted, as text or binary. */
export function isEncryptedKeyFile(content: Uint8Array): boolean {
  return ALL_CIPHERS.some(({ isLocked }) => isLocked(content));
}

/** A key that its owner has not exported. */
export interface UncopiedKey {
  readonly path: string;
  /** The command that copies it. */
  readonly export: string;
  /** The command for owners who have a copy already. */
  readonly confirm: string;
}

/** The marker file beside the key. It lists the copied keys' recipients, so a newer key counts as not copied. */
function copiedMark(cluster: string, cipher: CipherName): string {
  return `${identityPath(cluster, cipher)}.copied`;
}

/** `recipients`: those of the backups; default: that of this host's newest key. One copied key is enough. */
export async function findUncopiedKey(
  cluster: string,
  cipher: CipherName,
  recipients?: readonly string[],
): Promise<UncopiedKey | undefined> {
  const [newest] = recipients ? [] : await findCreatedKeys(cluster, cipher).catch(() => []);
  const wanted = recipients ?? (newest ? [newest.recipient] : []);
  const mark = await readFile(copiedMark(cluster, cipher), 'utf8').catch(() => '');
  if (wanted.length === 0 || wanted.some((recipient) => mark.includes(recipient))) return undefined;
  const command = 'quorate backup key';
  return { path: identityPath(cluster, cipher), export: `${command} export FILE`, confirm: `${command} confirm` };
}

/**
 * Records that copies of the keys are kept elsewhere. `others`: the keys on control planes. Throws SEALING_KEY_UNUSABLE
 * without any key.
 */
export async function confirmKeyCopy(
  cluster: string,
  cipher: CipherName,
  others: readonly CreatedKey[] = [],
): Promise<void> {
  const identities = CIPHERS[cipher].identitiesIn(await requireKeys(cluster, cipher, others));
  const recipients = await Promise.all(identities.map(recipientOf));
  const text = `# Copies of these keys are kept elsewhere, says their owner (${new Date().toISOString()}).\n`;
  await makePrivateDirectory(copiedMark(cluster, cipher));
  await writeAtomic(copiedMark(cluster, cipher), `${text}${recipients.join('\n')}\n`, 0o600);
}

/**
 * Copies this host's keys and `others` to a new private file. Returns its absolute path. Throws FILE_EXISTS,
 * SEALING_KEY_UNUSABLE.
 */
export async function exportKey(
  cluster: string,
  cipher: CipherName,
  file: string,
  others: readonly CreatedKey[] = [],
): Promise<string> {
  const content = await requireKeys(cluster, cipher, others);
  const target = resolve(file);
  try {
    await mkdir(dirname(target), { recursive: true });
    await createFile(target, content, 0o600);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') {
      throw new QuorateError('FILE_EXISTS', `${target} already exists`, { hint: 'name another file' });
    }
    throw new QuorateError('SEALING_KEY_UNUSABLE', `the key was not copied: ${messageOf(error)}`, {
      hint: 'name a file that this user may write',
    });
  }
  await confirmKeyCopy(cluster, cipher, others);
  return target;
}

/** The text of a key file with all keys. */
async function requireKeys(cluster: string, cipher: CipherName, others: readonly CreatedKey[]): Promise<string> {
  const text = withKeys(await keyFileText(cluster, cipher), cipher, others);
  if (CIPHERS[cipher].identitiesIn(text).length > 0) return text;
  throw new QuorateError(
    'SEALING_KEY_UNUSABLE',
    `no key of ${cluster} is in ${identityPath(cluster, cipher)}, or on a control plane that responds`,
    { hint: 'run this on the host that built the cluster, or make a key here: quorate backup key create' },
  );
}
