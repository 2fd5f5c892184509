import { execFileSync } from 'node:child_process';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { readKeys } from '../../../src/backup/key-files.ts';
import {
  encryptIdentity,
  ensureIdentity,
  exportKey,
  findUncopiedKey,
  identityPath,
  recipientOf,
} from '../../../src/backup-archive/keys.ts';
import { silentContext } from '../../../src/core/context.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { hasProgram } from '../../helpers/machines/programs.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const dir = useDirectory('QUORATE_STATE_DIR');
beforeEach(() => {
  writeFileSync(join(dir, 'pass'), 'correct hörse\n');
});

const openssl = (words: string) => execFileSync('openssl', words.split(' '), { cwd: dir });
const publicKey = (file: string) =>
  openssl(`pkey -in ${file} -passin file:pass -pubout -outform DER`).toString('base64');

describe.skipIf(!hasProgram('openssl'))('the key of a cluster with fips', () => {
  it('is made once, private, and exported as a file that openssl reads', async () => {
    const made = await ensureIdentity('demo', 'cms');
    expect(await ensureIdentity('demo', 'cms')).toEqual({ ...made, isNew: false });
    expect(statSync(identityPath('demo', 'cms')).mode & 0o777).toBe(0o600);
    await exportKey('demo', 'cms', join(dir, 'copy'));
    expect(publicKey('copy')).toBe(made.recipient);
    expect(await findUncopiedKey('demo', 'cms')).toBeUndefined();
  });

  it('leaves an age key in use for older backups, and needs a copy of its own', async () => {
    const older = await ensureIdentity('demo', 'age');
    await exportKey('demo', 'age', join(dir, 'copy'));
    const { identity } = await ensureIdentity('demo', 'cms');
    expect((await readKeys(silentContext(), 'demo', {})).identities).toEqual([older.identity, identity]);
    expect(await findUncopiedKey('demo', 'cms')).toMatchObject({ path: join(dir, 'keys/demo.pem') });
  });

  it('is locked with PBKDF2 and AES, so that openssl opens it', async () => {
    const { identity, recipient } = await ensureIdentity('demo', 'cms');
    writeFileSync(join(dir, 'locked'), await encryptIdentity(identity, 'correct hörse'));
    expect(publicKey('locked')).toBe(recipient);
    expect(`${openssl('asn1parse -in locked')}`).toMatch(
      /PBES2.*PBKDF2.*:\w{32}\n.*:0927C0\n.*hmacWithSHA256.*aes-256-cbc/s,
    );
    await expect(encryptIdentity(identity, 'x'.repeat(1024))).rejects.toMatchObject({ code: 'USAGE' });
  });

  it.each([
    'genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-384',
    'genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-384 -aes-256-cbc -pass file:pass',
    'ecparam -genkey -name secp384r1',
  ])('may come from openssl %s', async (command) => {
    openssl(`${command} -out own`);
    const files = { identityFile: join(dir, 'own'), passphraseFile: join(dir, 'pass') };
    const { identities } = await readKeys(silentContext(), 'demo', files);
    expect(await Promise.all(identities.map(recipientOf))).toEqual([publicKey('own')]);
  });
});

it.each([
  ['cms', true],
  ['age', false],
] as const)('cluster.yaml takes a recipient for %s only with fips: %s', async (cipher, wanted) => {
  const base = makeSpec({ driver: 'local' });
  const recipients = [(await ensureIdentity('demo', cipher)).recipient];
  const etcd = { ...base.etcd, snapshots: { ...base.etcd.snapshots, recipients } };
  const parse = (fips: boolean) => parseSpec(clusterFileText({ ...base, etcd, fips })).spec;
  expect(parse(wanted).etcd.snapshots.recipients).toEqual(recipients);
  expect(() => parse(!wanted)).toThrow(/cannot encrypt backups for this kind of key/);
});
