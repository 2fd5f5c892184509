// What `validate` says of a CA that only Go accepts. Python verifies with OpenSSL, which judges these chains too.
import { afterAll, describe, expect, it } from 'vitest';
import { checkNamedCas } from '../../../src/cluster/certificates/notes.ts';
import { noteOf } from '../../../src/cluster/findings/views.ts';
import { CA_EXTENSIONS, CompanyPki } from '../../helpers/pki/company-pki.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const pki = new CompanyPki();
afterAll(() => pki.remove());

type Extensions = Partial<Record<'root' | 'ca', readonly string[]>>;

async function warnings({ root = CA_EXTENSIONS, ca = CA_EXTENSIONS }: Extensions): Promise<string> {
  pki.issue('root', { extensions: root });
  const files = pki.issue('ca', { by: 'root', extensions: ca });
  const notes = (await checkNamedCas(makeSpec({ overrides: { pki: { ca: files } } }))).map(noteOf);
  return notes.map(({ text }) => text).join('\n');
}

function isRejectedByOpenSsl(): boolean {
  pki.issue('server', { by: 'ca', days: 30, extensions: ['extendedKeyUsage=serverAuth'] });
  const verify = 'openssl verify -x509_strict -purpose sslserver -CAfile root.crt -untrusted ca.crt server.crt';
  return !pki.run(`${verify} || true`).includes('server.crt: OK');
}

describe.each(['root', 'ca'])('a warning of Python agrees with OpenSSL, when the %s has', (name) => {
  it.each([
    ['the usual extensions', CA_EXTENSIONS],
    ['no keyUsage', ['basicConstraints=critical,CA:TRUE']],
    ['basicConstraints that are not critical', ['basicConstraints=CA:TRUE', 'keyUsage=critical,keyCertSign']],
    ['only anyExtendedKeyUsage', [...CA_EXTENSIONS, 'extendedKeyUsage=anyExtendedKeyUsage']],
    ['both usages', [...CA_EXTENSIONS, 'extendedKeyUsage=serverAuth,clientAuth']],
    ['no authorityKeyIdentifier', [...CA_EXTENSIONS, 'authorityKeyIdentifier=none']],
    ['no key identifiers', [...CA_EXTENSIONS, 'subjectKeyIdentifier=none', 'authorityKeyIdentifier=none']],
  ])('%s', async (_, extensions) => {
    const text = await warnings({ [name]: extensions });
    expect(text.includes('Python'), text).toBe(isRejectedByOpenSsl());
  });
});

it.each([
  ['nameConstraints=critical,permitted;URI:https://example.test/', /^Java clients reject .*a URI with a scheme/],
  ['policyConstraints=critical,requireExplicitPolicy:0', /^Java clients that trust only the root reject/],
  ['policyConstraints=critical,inhibitPolicyMapping:0', /^$/],
])('Java and %s', async (extension, expected) => {
  expect(await warnings({ ca: [...CA_EXTENSIONS, extension] })).toMatch(expected);
});
