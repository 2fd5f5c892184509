import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { armor, Encrypter } from 'age-encryption';
import { describe, expect, it } from 'vitest';
import {
  decryptIdentity,
  encryptIdentity,
  ensureIdentity,
  findIdentities,
  identityPath,
  isEncryptedKeyFile,
  recipientOf,
} from '../../../src/backup-archive/keys.ts';
import { silentContext } from '../../../src/core/context.ts';
import { AGE_RECIPIENT } from '../../../src/spec/syntax.ts';
import { hasProgram } from '../../helpers/machines/programs.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const dir = useDirectory('QUORATE_STATE_DIR');

describe("the operator's key", () => {
  it('is made once, private, and found again', async () => {
    expect(await findIdentities('demo', 'age')).toEqual([]);
    const ctx = silentContext();
    const made = await ensureIdentity('demo', 'age', ctx);
    expect(made).toMatchObject({ isNew: true });
    const path = identityPath('demo', 'age');
    expect(path).toBe(join(dir, 'keys/demo.agekey'));
    expect(made.recipient).toMatch(AGE_RECIPIENT);
    expect(ctx.redactor.redact(`it is ${made.identity}`)).not.toContain(made.identity);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(statSync(dirname(path)).mode & 0o777).toBe(0o700);
    expect(await findIdentities('demo', 'age')).toEqual([made.identity]);
    expect(await ensureIdentity('demo', 'age')).toEqual({ ...made, isNew: false });
    expect(await recipientOf(made.identity)).toBe(made.recipient);
  });

  it('is the same for two that make it at once, and nothing else is left', async () => {
    const all = await Promise.all(Array.from({ length: 8 }, () => ensureIdentity('demo', 'age')));
    expect(new Set(all.map(({ identity }) => identity)).size).toBe(1);
    expect(all.filter(({ isNew }) => isNew)).toHaveLength(1);
    expect(readdirSync(join(dir, 'keys'))).toEqual(['demo.agekey']);
  });

  it('is never replaced, whatever is in its file', async () => {
    mkdirSync(join(dir, 'keys'));
    writeFileSync(identityPath('demo', 'age'), '# a comment\n');
    await expect(ensureIdentity('demo', 'age')).rejects.toMatchObject({ code: 'SEALING_KEY_UNUSABLE' });
  });

  it.skipIf(!hasProgram('age'))('opens what the age program seals', async () => {
    const { recipient } = await ensureIdentity('demo', 'age');
    const encrypted = spawnSync('age', ['-r', recipient], { input: 'a backup' });
    expect(
      spawnSync('age', ['-d', '-i', identityPath('demo', 'age')], { input: encrypted.stdout }).stdout.toString(),
    ).toBe('a backup');
  });
});

const unlock = (locked: string | Uint8Array, passphrases: string[]) =>
  decryptIdentity(silentContext(), locked, passphrases);

describe('a locked key', () => {
  it('opens with its passphrase', async () => {
    const { identity } = await ensureIdentity('demo', 'age');
    const locked = await encryptIdentity(identity, 'correct horse');
    expect(locked).toMatch(/^-----BEGIN AGE ENCRYPTED FILE-----\n/);
    expect(await unlock(locked, ['correct horse'])).toBe(identity);
  });

  it('opens in every encoding, and with no other passphrase', async () => {
    const { identity } = await ensureIdentity('demo', 'age');
    const encrypter = new Encrypter();
    encrypter.setPassphrase('correct horse');
    // With the default, each attempt takes seconds.
    encrypter.setScryptWorkFactor(8);
    const locked = armor.encode(await encrypter.encrypt(`${identity}\n`));
    expect(await unlock(`\n${locked}\n\n`, ['correct horse'])).toBe(identity);
    expect(await unlock(Buffer.from(locked.replaceAll('\n', '\r\n')), ['correct horse'])).toBe(identity);
    const encrypted = Buffer.from(locked.replace(/-----.*-----/g, ''), 'base64');
    expect([
      isEncryptedKeyFile(encrypted),
      isEncryptedKeyFile(Buffer.from(locked)),
      isEncryptedKeyFile(Buffer.from(identity)),
    ]).toEqual([true, true, false]);
    expect(await unlock(encrypted, ['correct horse'])).toBe(identity);
    expect(await unlock(locked, ['wrong', 'correct horse'])).toBe(identity);
    await expect(unlock(locked, ['wrong'])).rejects.toMatchObject({ code: 'SEALING_KEY_UNUSABLE' });
    await expect(unlock('nonsense', ['correct horse'])).rejects.toMatchObject({ code: 'SEALING_KEY_UNUSABLE' });
  });
});
