// Backups that the script seals with the real openssl, and how quorate opens them.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cms } from '../../../../src/backup-archive/cms.ts';
import { type OpenArchiveOptions, openArchive } from '../../../../src/backup-archive/open.ts';
import { LIST_SCRIPT, mergeListings, parseListing } from '../../../../src/backup-archive/store.ts';
import { fakeSnapshot, flipped, sha256 } from '../../../helpers/archive.ts';
import { recordingContext } from '../../../helpers/context.ts';
import {
  backup,
  dir,
  directory,
  missing,
  names,
  older,
  put,
  setUp,
  state,
  useDirectories,
  type World,
} from './backup-machine.ts';

useDirectories();

describe.skipIf(missing.length > 0)('a backup of a cluster with fips', () => {
  const THREE_PARTS = 33 * 1024 ** 2;
  let identities: string[];

  async function setUpFips(snapshotBytes = 1024, world: World = {}): Promise<void> {
    setUp({ ...world, fips: true, save: `cp ${dir}/snapshot "$3"` });
    writeFileSync(join(dir, 'snapshot'), fakeSnapshot(randomBytes(snapshotBytes)));
    identities = [await cms.newIdentity(), await cms.newIdentity()];
    put('key.pem', `${identities[1]}\n`, 0o600);
    put('etc/quorate/backup/recipients', `${(await Promise.all(identities.map(cms.recipientOf))).join('\n')}\n`);
  }

  function made(): string {
    expect(backup('run')).toMatchObject({ status: 0, stderr: '' });
    return join(directory, String(state().archive));
  }

  let kept: { readonly dir: string; readonly identities: string[] } | undefined;
  afterAll(() => kept && rmSync(kept.dir, { recursive: true }));

  /** The script takes seconds for such a backup, so it runs once. Later tests get links to its files. */
  async function madeInThreeParts(): Promise<string> {
    if (kept === undefined) {
      await setUpFips(THREE_PARTS);
      made();
      kept = { dir: `${dir}-kept`, identities };
      execFileSync('cp', ['-al', dir, kept.dir]);
    } else execFileSync('cp', ['-al', `${kept.dir}/.`, dir]);
    identities = kept.identities;
    return join(directory, String(state().archive));
  }

  const shell = (command: string) => execFileSync('sh', ['-ec', command], { cwd: dir, encoding: 'utf8' });
  const open = (path: string, keys: Partial<OpenArchiveOptions> = {}) =>
    openArchive(recordingContext(), path, {
      identities,
      etcdutl: join(dir, 'bin/etcdutl'),
      workDir: join(dir, 'work'),
      ...keys,
    });

  /** Without a label, whose SHA-256 would show the damage first. */
  async function expectDamaged(content: Buffer, why = /./): Promise<void> {
    writeFileSync(join(dir, 'damaged'), content);
    const error = { code: 'ARCHIVE_DAMAGED', message: expect.stringMatching(why) };
    await expect(open(join(dir, 'damaged'))).rejects.toMatchObject(error);
    expect(names(join(dir, 'work'))).toEqual([]);
  }

  /** The archive after a command has changed its parts $a, $b and $c. */
  function repacked(path: string, change: string): Buffer {
    shell(`rm -rf parts; mkdir parts; cd parts; tar -xf ${path}
a=part-000000.cms b=part-000001.cms c=part-000002.cms; ${change}; tar -b 1 -cf ../repacked part-*`);
    return readFileSync(join(dir, 'repacked'));
  }

  it('has only approved algorithms, for every recipient', async () => {
    await setUpFips();
    const path = made();
    expect(path).toMatch(/-cp1\.cms\.tar$/);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    const recipient = ['id-ecPublicKey', 'dhSinglePass-stdDH-sha384kdf-scheme', 'id-aes256-wrap', 'commonName'];
    const objects = shell(`tar -xOf ${path} | openssl asn1parse -inform DER`).match(/(?<=OBJECT +:)\S+/g);
    expect(objects).toEqual(['id-smime-ct-authEnvelopedData', ...recipient, ...recipient, 'pkcs7-data', 'aes-256-gcm']);
  });

  it('can be decrypted by quorate and by the documented command when it has several parts', async () => {
    const path = await madeInThreeParts();
    expect(shell(`tar -tf ${path}`)).toBe('part-000000.cms\npart-000001.cms\npart-000002.cms\n');
    const { snapshotPath } = await open(path);
    expect(names(dirname(snapshotPath))).toEqual(['snapshot.db']);
    const manual = readFileSync(join(import.meta.dirname, '../../../../docs/guides/fips.md'), 'utf8');
    shell(/^tar -xf NAME[^`]+/m.exec(manual)?.[0].replace('NAME.cms.tar', path) ?? 'false');
    for (const copy of [snapshotPath, join(dir, 'snapshot.db')]) {
      expect(sha256(readFileSync(copy))).toBe(sha256(readFileSync(join(dir, 'snapshot'))));
    }
  });

  it('is decrypted by each recipient, also among other keys, and by nobody else', async () => {
    await setUpFips();
    const path = made();
    const other = await cms.newIdentity();
    const others = [other, other.replace('MIG', 'AAA'), readFileSync(join(dir, 'identity'), 'utf8')];
    for (const identity of identities) await open(path, { identities: [...others, identity] });
    await expect(open(path, { identities: others })).rejects.toMatchObject({ code: 'ARCHIVE_LOCKED' });
  });

  it.each([
    ['lacks the command', 'echo "invalid command cms" >&2; exit 1', 'HOST_TOOL_MISSING'],
    ['blames the key', 'echo "Error decrypting CMS using private key" >&2; exit 4', 'HOST_TOOL_MISSING'],
    ['prints nothing', 'exit 0', 'HOST_TOOL_MISSING'],
    ['is killed', 'kill -9 $$', 'COMMAND_FAILED'],
  ])('is neither damaged nor locked if openssl %s', async (_what, script, code) => {
    await setUpFips();
    const path = made();
    put('other-openssl', `#!/bin/sh\n${script}\n`, 0o755);
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('QUORATE_OPENSSL', join(dir, 'other-openssl'));
    await expect(open(path)).rejects.toMatchObject({ code });
    expect(names(join(dir, 'work'))).toEqual([]);
  });

  it.each([
    ['QUORATE_OPENSSL', 'nowhere'],
    ['OPENSSL_CONF', 'strict.cnf'],
  ])('opens after the hint for a wrong %s', async (variable, file) => {
    await setUpFips();
    const path = made();
    put('strict.cnf', 'openssl_conf = a\n[a]\nalg_section = b\n[b]\ndefault_properties = provider=none\n');
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv(variable, join(dir, file));
    const { code, hint } = await open(path).catch((error) => error);
    expect(code).toBe('HOST_TOOL_MISSING');
    vi.stubEnv(variable, shell(`${/export .*/.exec(hint)}; printf %s "$${variable}"`));
    expect((await open(path)).meta.machine).toBe('cp1');
  });

  it('is decrypted by the passphrase of the key in its label', async () => {
    await setUpFips();
    put('etc/quorate/backup/identity.age', 'of older backups\n', 0o600);
    put('etc/quorate/backup/identity.p8', await cms.lock(identities[0] ?? '', 'correct horse'), 0o600);
    const path = made();
    await open(path, { identities: [], passphrases: ['correct horse'] });
    await expect(open(path, { identities: [], passphrases: ['wrong'] })).rejects.toMatchObject({
      code: 'ARCHIVE_LOCKED',
    });
  });

  it('is refused when it is changed, cut off or longer', async () => {
    await setUpFips();
    const path = made();
    const whole = readFileSync(path);
    await expectDamaged(await flipped(path, 5000), /openssl says/);
    for (const end of [100, 512, 5000, -1024, -512, -1]) await expectDamaged(whole.subarray(0, end));
    await expectDamaged(Buffer.concat([whole, Buffer.alloc(512)]));
  });

  it.each([
    ['without its last part', 'rm $c', /tar in the archive is damaged/],
    ['without a part in the middle', 'rm $b', /lacks part-000001/],
    ['with parts in another order', 'mv $b x; mv $c $b; mv x $c', /snapshot/],
    ['with a part twice', 'cp $a $b', /snapshot/],
  ])('is refused %s', async (_what, change, why) => {
    await expectDamaged(repacked(await madeInThreeParts(), change), why);
  });

  it('is refused with a cipher that detects no changes, which openssl would open', async () => {
    await setUpFips();
    const change = `openssl req -x509 -key ../key.pem -subj /CN=test -out certificate
openssl cms -decrypt -binary -inform DER -inkey ../key.pem -in $a -out plain
openssl cms -encrypt -binary -aes-256-cbc -in plain -outform DER -out $a certificate`;
    await expectDamaged(repacked(made(), change), /not a CMS message with AES-256-GCM/);
  });

  const openssl = (after: string) =>
    put(
      'bin/openssl',
      `#!/bin/sh\n${shell('command -v openssl').trim()} "$@" || exit\n[ "$2" != -encrypt ] || ${after}\n`,
      0o755,
    );

  it.each<[string, RegExp, () => void]>([
    ['with only age recipients', /run: quorate backup key create$/, () => setUp({ fips: true })],
    [
      'with a mistyped recipient',
      /is not a public key/,
      () => shell("sed -i '2s/.\\{8\\}$/AAAAAAAA/' etc/quorate/backup/recipients"),
    ],
    ['when openssl fails', /^refused$/, () => openssl('{ echo refused >&2; exit 1; }')],
    ['when openssl writes too little', /full disk/, () => openssl(`truncate -s -1 ${directory}/.quorate*/part-*`)],
  ])('%s fails, says why, and leaves no piece', async (_what, why, spoil) => {
    await setUpFips();
    mkdirSync(directory);
    spoil();
    expect(backup('run').status).not.toBe(0);
    expect(state()).toMatchObject({ outcome: 'failed', error: expect.stringMatching(why) });
    expect(names()).toEqual([]);
  });

  it('is listed, copied to the bucket, and expires like backups with age', async () => {
    await setUpFips(1024, { bucket: true });
    const places = [directory, join(dir, 's3/b/p')];
    for (const place of places) {
      older(place, '2020-01-01T00:00:00Z');
      for (const name of [older(place, '2020-01-02T00:00:00Z'), older(place, '2020-01-03T00:00:00Z', 'cp2', false)]) {
        shell(`cd ${place}; mv ${name}.tar.age ${name}.cms.tar`);
      }
    }
    made();
    const name = String(state().archive).replace('.cms.tar', '');
    for (const place of places) expect(names(place)).toEqual([`${name}.cms.tar`, `${name}.json`]);
    const listed = parseListing(execFileSync('sh', ['-c', LIST_SCRIPT, 'sh', directory, 'demo']).toString());
    expect(mergeListings([{ place: 'cp1', listed }], 'demo')).toMatchObject({ archives: [{ name }], problems: [] });
  });
});
