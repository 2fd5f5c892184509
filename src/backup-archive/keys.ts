import { chmod, mkdir, readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { createFile, writeAtomic } from '../core/files/atomic-file.ts';
import { stateDir } from '../core/files/paths.ts';
import { decodeText } from '../core/files/user-text.ts';
import type { CipherName } from '../spec/settings/backup-ciphers.ts';
import { ALL_CIPHERS, CIPHERS, cipherOfIdentity } from './ciphers.ts';

type Secrets = Pick<Context, 'redactor'>;

/** The path of a cluster's identities. Each cipher has its own file, so that age and openssl can read it. */
export function identityPath(cluster: string, cipher: CipherName): string {
  return join(stateDir(), 'keys', cluster + CIPHERS[cipher].keyFileSuffix);
}

/** Empty if the file does not exist. */
export async function findIdentities(cluster: string, cipher: CipherName, ctx?: Secrets): Promise<readonly string[]> {
  const bytes = await readFile(identityPath(cluster, cipher)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return Buffer.alloc(0);
    throw error;
  });
  const identities = CIPHERS[cipher].identitiesIn(decodeText(bytes).text);
  for (const identity of identities) ctx?.redactor.add(identity);
  return identities;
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
 * The cluster's identity on this host, created if missing. It is written to disk before use: a lost key loses its
 * backups. Concurrent processes get the same identity.
 */
export async function ensureIdentity(cluster: string, cipher: CipherName, ctx?: Secrets): Promise<BackupIdentity> {
  const [known] = await findIdentities(cluster, cipher, ctx);
  if (known !== undefined) return { identity: known, recipient: await recipientOf(known), isNew: false };
  const identity = await CIPHERS[cipher].newIdentity();
  ctx?.redactor.add(identity);
  const recipient = await recipientOf(identity);
  const text = `# Opens the backups of the cluster ${cluster}; made ${new Date().toISOString()}. Keep it safe.\n# public key: ${recipient}\n${identity}\n`;
  if (await writeOnce(identityPath(cluster, cipher), text)) return { identity, recipient, isNew: true };
  const [winner] = await findIdentities(cluster, cipher, ctx);
  if (winner !== undefined) return { identity: winner, recipient: await recipientOf(winner), isNew: false };
  throw new QuorateError('SEALING_KEY_UNUSABLE', `${identityPath(cluster, cipher)} contains no identity`);
}

/** Writes a private file atomically. Returns false if the file already exists. */
async function writeOnce(path: string, text: string): Promise<boolean> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await chmod(dirname(path), 0o700);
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

/** A key that exists only on this host, which `up` and `status` mention until its owner has a copy. */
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

export async function findUncopiedKey(cluster: string, cipher: CipherName): Promise<UncopiedKey | undefined> {
  const [identity] = await findIdentities(cluster, cipher).catch(() => []);
  if (identity === undefined) return undefined;
  const mark = await readFile(copiedMark(cluster, cipher), 'utf8').catch(() => '');
  if (mark.includes(await recipientOf(identity))) return undefined;
  const command = 'quorate backup key';
  return { path: identityPath(cluster, cipher), export: `${command} export FILE`, confirm: `${command} confirm` };
}

/** Records that copies of the keys are kept elsewhere. Throws SEALING_KEY_UNUSABLE without a key on this host. */
export async function confirmKeyCopy(cluster: string, cipher: CipherName): Promise<void> {
  const recipients = await Promise.all((await requireIdentities(cluster, cipher)).map(recipientOf));
  const text = `# Copies of these keys are kept elsewhere, says their owner (${new Date().toISOString()}).\n`;
  await writeAtomic(copiedMark(cluster, cipher), `${text}${recipients.join('\n')}\n`, 0o600);
}

/** Copies the keys to a new private file. Returns its absolute path. Throws FILE_EXISTS, SEALING_KEY_UNUSABLE. */
export async function exportKey(cluster: string, cipher: CipherName, file: string, ctx?: Secrets): Promise<string> {
  await requireIdentities(cluster, cipher, ctx);
  const target = resolve(file);
  const content = await readFile(identityPath(cluster, cipher));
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
  await confirmKeyCopy(cluster, cipher);
  return target;
}

async function requireIdentities(cluster: string, cipher: CipherName, ctx?: Secrets): Promise<readonly string[]> {
  const identities = await findIdentities(cluster, cipher, ctx);
  if (identities.length > 0) return identities;
  throw new QuorateError(
    'SEALING_KEY_UNUSABLE',
    `${identityPath(cluster, cipher)}: no key of ${cluster} is on this host`,
    {
      hint: 'run this on the host that built the cluster, or make a key here: quorate backup key create',
    },
  );
}
