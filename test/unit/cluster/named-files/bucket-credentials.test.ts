import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readCa, readCredentials } from '../../../../src/cluster/named-files/bucket-credentials.ts';
import { createCa } from '../../../../src/pki/certificate.ts';
import { recordingContext } from '../../../helpers/context.ts';

let path: string;
beforeEach(() => {
  path = join(mkdtempSync(join(tmpdir(), 'quorate-bucket-')), 'file');
});
afterEach(() => rmSync(join(path, '..'), { recursive: true, force: true }));

const S3 = { endpoint: 'https://s3.example.com', bucket: 'b', prefix: '', region: 'r' };
const FOUND = '[default]\naws_access_key_id = AK/1+\naws_secret_access_key = se#cret=\n';

function read(content: string | Uint8Array, profile?: string) {
  writeFileSync(path, content);
  return readCredentials({ ...S3, credentialsFile: path, ...(profile === undefined ? {} : { profile }) });
}

describe('credentials', () => {
  it.each([
    ['as the AWS CLI writes them', FOUND],
    ['with other profiles', `[x]\naws_access_key_id = no\naws_secret_access_key = no\n\n${FOUND}`],
    [
      'without spaces, with comments',
      '# mine\n[default]\naws_access_key_id=AK/1+ # old\naws_secret_access_key=se#cret=\n;',
    ],
    ['in capitals, indented', '[Default]\n  AWS_ACCESS_KEY_ID = AK/1+  \n\tAWS_Secret_Access_Key = se#cret=\t\n'],
    ['as a .env file', 'export AWS_ACCESS_KEY_ID="AK/1+"\nAWS_SECRET_ACCESS_KEY=\'se#cret=\'\nOTHER=1'],
    ['without a profile', 'aws_access_key_id = AK/1+\naws_secret_access_key = se#cret='],
  ])('are read %s', async (_how, text) => {
    expect(await read(text)).toBe(FOUND);
    expect(await read(text.replaceAll('\n', '\r\n'))).toBe(FOUND);
    expect(await read(`\uFEFF${text}`)).toBe(FOUND);
  });

  it('are none in an empty file, for machines with a role of their own', async () => {
    expect(await read('\n')).toBe('');
  });

  it('are those of the named profile, with its session', async () => {
    const session = 'aws_session_token = t';
    const text = `${FOUND}[profile backup]\naws_access_key_id = B\naws_secret_access_key = C\n${session}\n`;
    expect(await read(text, 'backup')).toBe(
      `[default]\naws_access_key_id = B\naws_secret_access_key = C\n${session}\n`,
    );
  });

  it.each([
    [
      '[backup]\naws_access_key_id = a\naws_secret_access_key = b',
      undefined,
      /no profile default: it has backup/,
      /s3.profile/,
    ],
    [FOUND, 'backup', /no profile backup: it has default/, /s3.profile/],
    ['[default]\nregion = x', undefined, /no aws_access_key_id and no aws_secret_access_key$/, /NAME = VALUE/],
    ['aws_access_key_id = a', undefined, /has no aws_secret_access_key$/, /NAME = VALUE/],
    ['{"AccessKeyId": "a"}', undefined, /no aws_access_key_id/, /NAME = VALUE/],
    ['[default]\ncredential_process = x', undefined, /gets its keys from credential_process/, /NAME = VALUE/],
  ])('%j: says what it lacks', async (text, profile, message, hint) => {
    await expect(read(text, profile)).rejects.toMatchObject({
      code: 'CREDENTIALS_UNREADABLE',
      message: expect.stringMatching(message),
      hint: expect.stringMatching(hint),
    });
  });

  it('fail to load from a missing file, and are otherwise redacted in all output', async () => {
    const missing = readCredentials({ ...S3, credentialsFile: '/nowhere/credentials' });
    await expect(missing).rejects.toThrow('cannot read /nowhere/credentials: there is no such file');
    const ctx = recordingContext();
    writeFileSync(path, FOUND);
    await readCredentials({ ...S3, credentialsFile: path }, ctx);
    expect(ctx.redactor.redact('se#cret=')).not.toContain('se#cret=');
  });
});

describe('a private CA', () => {
  const caBundle = () => readCa({ ...S3, credentialsFile: 'c', caFile: path });

  it('is read as text, saved by whatever editor, and in binary form', async () => {
    const { certificate } = await createCa('s3', Date.now());
    const pem = certificate.trim();
    for (const content of [
      pem,
      `${pem}\n${pem}\n`.replaceAll('\n', '\r\n'),
      Buffer.from(`friendlyName: Zoë\n${pem}`, 'latin1'),
      Buffer.from(pem.replace(/-----.*-----/g, ''), 'base64'),
    ]) {
      writeFileSync(path, content);
      expect((await caBundle())?.startsWith(pem)).toBe(true);
    }
    expect(await readCa({ ...S3, credentialsFile: 'c' })).toBeUndefined();
  });

  it('fails to load from a file that is missing or is not a certificate', async () => {
    await expect(caBundle()).rejects.toThrow(/there is no such file/);
    writeFileSync(path, 'text');
    await expect(caBundle()).rejects.toMatchObject({ message: `${path} has no certificate` });
  });
});
