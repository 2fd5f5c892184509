import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { addNames } from '../../../src/pki/add-names.ts';
import { createCa, loadCa } from '../../../src/pki/certificate.ts';
import { inspectCertificate } from '../../../src/pki/inspect.ts';
import { useFileDirectory } from '../../helpers/system/directory.ts';

const cwd = useFileDirectory();
const openssl = (words: string) => execFileSync('openssl', words.split(' '), { cwd, stdio: 'pipe' });
const read = (name: string) => readFileSync(join(cwd, name), 'utf8');

it('keeps the key, the dates, the other names and the chain of an RSA certificate', async () => {
  openssl('req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=kubernetes');
  const extensions =
    '-addext subjectAltName=DNS:cp1,DNS:*.a.test,IP:10.0.0.11,IP:fd00::1 -addext extendedKeyUsage=serverAuth';
  openssl(
    `req -x509 -newkey rsa:2048 -nodes -keyout a.key -out a.crt -subj /CN=api -CA ca.crt -CAkey ca.key ${extensions}`,
  );
  const ca = { certificate: read('ca.crt'), privateKey: read('ca.key') };
  const pem = await addNames(read('a.crt') + ca.certificate, ca, ['10.0.0.10', 'api.example.test']);
  const [before, after] = [new X509Certificate(read('a.crt')), new X509Certificate(pem)];
  expect(inspectCertificate(pem).sans).toEqual([
    'cp1',
    '*.a.test',
    '10.0.0.11',
    'fd00::1',
    '10.0.0.10',
    'api.example.test',
  ]);
  expect(after.publicKey.equals(before.publicKey)).toBe(true);
  for (const field of ['subject', 'validFrom', 'validTo', 'keyUsage'] as const)
    expect(after[field]).toEqual(before[field]);
  expect(after.verify(new X509Certificate(ca.certificate).publicKey)).toBe(true);
  expect(pem.endsWith(ca.certificate)).toBe(true);
});

it('refuses the key of another CA', async () => {
  const [ca, other] = [await createCa('kubernetes', Date.now()), await createCa('kubernetes', Date.now())];
  const leaf = await (await loadCa(ca))(
    { commonName: 'api', organizations: [], sans: ['cp1'], usages: ['server'] },
    Date.now(),
  );
  for (const signer of [other, { ...ca, privateKey: other.privateKey }])
    await expect(addNames(leaf.certificate, signer, ['a'])).rejects.toMatchObject({ code: 'PKI_INVALID' });
});
