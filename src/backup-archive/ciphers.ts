// Selects the cipher. cluster.yaml decides only for new keys: an archive's first bytes identify its cipher.
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { CipherName } from '../spec/settings/backup-ciphers.ts';
import { age } from './age.ts';
import { type Cipher, type Decryption, lockedArchiveError } from './cipher.ts';
import { cms } from './cms.ts';

export const CIPHERS: Readonly<Record<CipherName, Cipher>> = { age, cms };
export const ALL_CIPHERS: readonly Cipher[] = Object.values(CIPHERS);

/** Reads only the first bytes. Throws ARCHIVE_DAMAGED. */
export async function cipherOfArchive(path: string): Promise<Cipher> {
  const end = Math.max(...ALL_CIPHERS.map(({ intro }) => intro.length));
  const head = (await buffer(createReadStream(path, { end }))).toString('latin1');
  if (head === '') throw new QuorateError('ARCHIVE_DAMAGED', `${path} is empty`);
  const cipher = ALL_CIPHERS.find(({ intro }) => head.startsWith(intro));
  if (cipher !== undefined) return cipher;
  const why = 'it does not begin like an age file or a tar of CMS messages';
  throw new QuorateError('ARCHIVE_DAMAGED', `${path} is not an encrypted archive: ${why}`);
}

/** Throws SEALING_KEY_UNUSABLE. */
export function cipherOfIdentity(identity: string): Cipher {
  const cipher = ALL_CIPHERS.find(({ identitiesIn }) => identitiesIn(identity).length > 0);
  if (cipher !== undefined) return cipher;
  throw new QuorateError('SEALING_KEY_UNUSABLE', 'the key is neither an age identity nor a private key in PEM');
}

/** Ignores identities of other ciphers. Throws the errors of Cipher.decrypt. */
export async function decryptArchive(ctx: Context, cipher: Cipher, decryption: Decryption): Promise<void> {
  const identities = decryption.identities.flatMap(cipher.identitiesIn);
  if (identities.length === 0) throw lockedArchiveError(decryption, 'this host has no identity for the archive');
  for (const identity of identities) ctx.redactor.add(identity);
  await cipher.decrypt(ctx, { ...decryption, identities });
}
