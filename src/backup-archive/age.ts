// The default cipher: age's library handles keys, and the age binary decrypts archives.
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../core/context.ts';
import { decodeText } from '../core/files/user-file.ts';
import { type Cipher, type Decryption, damagedArchiveError, lockedArchiveError, runDecryptor } from './cipher.ts';

/** The first line of every binary age file (C2SP age.md). */
const INTRO = 'age-encryption.org/v1\n';

export const age: Cipher = {
  intro: INTRO,
  keyFileSuffix: '.agekey',
  newIdentity: async () => (await import('age-encryption')).generateX25519Identity(),
  identitiesIn: (text) => text.match(/^\s*AGE-SECRET-KEY-\S+/gm)?.map((line) => line.trim()) ?? [],
  recipientOf: async (identity) => (await import('age-encryption')).identityToRecipient(identity),
  lock,
  isLocked,
  unlock,
  decrypt: decryptFile,
};

/** Takes about a second of a core (scrypt). */
async function lock(identity: string, passphrase: string): Promise<string> {
  const { armor, Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  encrypter.setPassphrase(passphrase);
  return armor.encode(await encrypter.encrypt(`${identity}\n`));
}

function isLocked(content: Uint8Array): boolean {
  return (
    Buffer.from(content).toString().trimStart().startsWith('-----BEGIN AGE ENCRYPTED FILE-----') || isBinary(content)
  );
}

function isBinary(content: Uint8Array): boolean {
  return Buffer.from(content.subarray(0, INTRO.length)).toString('latin1') === INTRO;
}

async function unlock(content: Uint8Array, passphrase: string): Promise<string> {
  const { armor, Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  decrypter.addPassphrase(passphrase);
  return decrypter.decrypt(isBinary(content) ? content : armor.decode(decodeText(content).trim()), 'text');
}

/** age authenticates every 64 KiB and the end. */
async function decryptFile(ctx: Context, decryption: Decryption): Promise<void> {
  const { from, to, identities, directory } = decryption;
  const keys = join(directory, 'identities');
  await writeFile(keys, `${identities.join('\n')}\n`, { mode: 0o600 });
  const { exitCode, stderr } = await runDecryptor(ctx, decryption, ['age', '--decrypt', '--identity', keys], {
    stdin: { file: from },
    stdoutFile: to,
  }).finally(() => rm(keys));
  if (exitCode === 0) return;
  const said = /^age: error: (.*)$/m.exec(stderr)?.[1] ?? stderr.trim().slice(-200);
  throw /no identity matched/.test(said)
    ? lockedArchiveError(decryption)
    : damagedArchiveError(decryption, `age says "${said}"`);
}
