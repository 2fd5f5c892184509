// Reads the user's files that decrypt backups: identities and passphrases.

import {
  type CreatedKey,
  createdKeysIn,
  decryptIdentity,
  findAllIdentities,
  identitiesIn,
  isEncryptedKeyFile,
} from '../backup-archive/keys.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { decodeText, readUserFile, withUnixLines } from '../core/files/user-file.ts';

export interface KeyFiles {
  /** age identities, or private keys in PEM. Default: those of the cluster on this host or its control planes. */
  readonly identityFile?: string;
  /** Unlocks the identity in `identityFile`, or else the identity in backup labels. */
  readonly passphraseFile?: string;
}

export interface DecryptionKeys {
  readonly identities: readonly string[];
  /** The keys in `identityFile` that quorate has created. */
  readonly created?: readonly CreatedKey[];
  /** Possible decodings of the passphrase file, the likeliest first. */
  readonly passphrases: readonly string[];
}

/** Throws USAGE for a file that cannot be read or contains no key, SEALING_KEY_UNUSABLE for a wrong passphrase. */
export async function readKeys(ctx: Context, cluster: string, files: KeyFiles): Promise<DecryptionKeys> {
  const { identityFile: path, passphraseFile } = files;
  const passphrases = passphraseFile === undefined ? [] : await possiblePassphrases(ctx, passphraseFile);
  if (path === undefined) return { identities: await findAllIdentities(cluster, ctx), passphrases };
  const content = await orUsage(path, readUserFile(path));
  if (isEncryptedKeyFile(content)) {
    if (passphrases.length > 0) {
      return { identities: [await decryptIdentity(ctx, content, passphrases)], passphrases: [] };
    }
    throw new QuorateError('USAGE', `${path} is locked with a passphrase`, { hint: 'add --passphrase-file FILE' });
  }
  const text = await orUsage(path, (async () => withUnixLines(decodeText(content, path)))());
  const identities = identitiesIn(text);
  for (const identity of identities) ctx.redactor.add(identity);
  if (identities.length > 0) return { identities, created: await createdKeysIn(text, cluster, ctx), passphrases };
  throw new QuorateError('USAGE', `${path} contains no age identity and no private key in PEM`, {
    hint: 'name a file from quorate backup key export, age-keygen or openssl genpkey',
  });
}

/** A new passphrase: the file's content without the line end. Throws USAGE for one that is empty or not UTF-8. */
export async function readPassphrase(ctx: Context, path: string): Promise<string> {
  const text = await orUsage(
    path,
    readUserFile(path).then((bytes) => decodeText(bytes, path)),
  );
  const [passphrase = ''] = registered(ctx, path, [withoutLineEnd(text)]);
  if (passphrase !== passphrase.trim())
    ctx.emit('warning', {
      text: `${path} begins or ends with a space or a blank line, which is part of the passphrase`,
    });
  return passphrase;
}

const withoutLineEnd = (text: string): string => text.replace(/\r?\n$/, '');

/** Earlier releases also locked keys with UTF-16 files, and with undecoded bytes. Those keys must still open. */
async function possiblePassphrases(ctx: Context, path: string): Promise<readonly string[]> {
  const bytes = await orUsage(path, readUserFile(path));
  const encodings = bytes.includes(0) ? ['utf-16le', 'utf-16be'] : ['utf-8'];
  const decoded = encodings.map((encoding) => new TextDecoder(encoding).decode(bytes));
  const texts = [...decoded, bytes.toString('utf8')].map(withoutLineEnd);
  // Copying a passphrase easily adds a space or a blank line.
  return registered(ctx, path, [...texts, texts[0]?.trim() || []].flat());
}

function registered(ctx: Context, path: string, texts: readonly string[]): readonly string[] {
  if (texts[0] === '') throw new QuorateError('USAGE', `${path} is empty; it should contain a passphrase`);
  for (const text of texts) ctx.redactor.add(text);
  return [...new Set(texts)];
}

async function orUsage<T>(path: string, reading: Promise<T>): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    const hint = 'pass a readable file that contains the key';
    throw new QuorateError('USAGE', `${path} cannot be read: ${messageOf(error)}`, { hint });
  }
}
