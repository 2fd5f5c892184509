// quorate's DER, compared byte for byte with that of another implementation.
import '../../../src/pki/reflect-metadata.ts';
import * as x509 from '@peculiar/x509';
import { expect, it } from 'vitest';
import { certificateRequest, createCa } from '../../../src/pki/certificate.ts';
import { encodeName, encodeValidity, fieldsOf } from '../../../src/pki/encoding.ts';
import { leafExtensions, withAlternativeNames } from '../../../src/pki/extensions.ts';

const ca = await createCa('kubernetes', Date.now());
const { publicKey } = new x509.X509Certificate(ca.certificate);
const { digitalSignature, keyEncipherment, keyCertSign } = x509.KeyUsageFlags;
const bytesOf = (...extensions: readonly x509.Extension[]) => extensions.map(({ rawData }) => Buffer.from(rawData));

it('writes the extensions of a CA', async () => {
  expect(fieldsOf(ca.certificate).extensions).toEqual(
    bytesOf(
      new x509.KeyUsagesExtension(digitalSignature | keyEncipherment | keyCertSign, true),
      new x509.BasicConstraintsExtension(true, undefined, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: 'kubernetes' }]),
    ),
  );
});

it('writes the extensions of a leaf, with the key identifier of a CA that has one', async () => {
  const expected = bytesOf(
    new x509.KeyUsagesExtension(digitalSignature | keyEncipherment, true),
    new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
    new x509.BasicConstraintsExtension(false, undefined, true),
    await x509.AuthorityKeyIdentifierExtension.create(publicKey),
  );
  expect(leafExtensions(['server', 'client'], fieldsOf(ca.certificate).extensions)).toEqual(expected);
  expect(leafExtensions(['server', 'client'], [])).toEqual(expected.slice(0, -1));
});

it.each([
  ['ip', '10.0.0.255'],
  ['ip', '::1'],
  ['ip', 'fd00::'],
  ['ip', 'fd00:a::b:10'],
  ['ip', '2001:db8:1:2:3:4:5:6'],
  ['dns', '*.example.com'],
  ['dns', `${'long.'.repeat(49)}com`],
] as const)('adds the %s name %s, and keeps other names and the critical flag', (type, value) => {
  const known = { type: 'url', value: 'spiffe://example.com/api' } as const;
  for (const isCritical of [true, false]) {
    const before = bytesOf(new x509.SubjectAlternativeNameExtension([known], isCritical));
    const after = bytesOf(new x509.SubjectAlternativeNameExtension([known, { type, value }], isCritical));
    expect(withAlternativeNames(before, [value])).toEqual(after);
  }
});

it('writes names as PrintableString where that is possible', () => {
  const name = new x509.Name([{ O: [{ printableString: 'system:nodes' }] }, { CN: [{ utf8String: 'zoë@a, O=b' }] }]);
  expect(encodeName('zoë@a, O=b', ['system:nodes'])).toEqual(Buffer.from(name.toArrayBuffer()));
});

it('writes whole seconds, and four digits for years from 2050', () => {
  const validity = encodeValidity(new Date('2049-12-31T23:59:59.999Z'), new Date('2050-01-01T00:00:00Z'));
  expect(validity.toString('latin1')).toBe('\x30\x20\x17\x0d491231235959Z\x18\x0f20500101000000Z');
});

it('signs a request with its own key', async () => {
  const pem = await certificateRequest(ca.privateKey, { commonName: 'ann', organizations: ['dev'] });
  const request = new x509.Pkcs10CertificateRequest(pem);
  expect(request.subject).toBe('O=dev, CN=ann');
  expect(await request.verify()).toBe(true);
});
