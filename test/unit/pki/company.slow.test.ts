// The files of a company's CA: the forms that are read, and what is refused.

import { createPrivateKey } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readNamedCas } from '../../../src/cluster/certificates/files.ts';
import type { QuorateError } from '../../../src/core/errors.ts';
import { loadCa } from '../../../src/pki/certificate.ts';
import { certificatesIn, inspectCertificate, parseCertificate } from '../../../src/pki/inspect.ts';
import { X509Certificate } from '../../../src/pki/x509.ts';
import type { CaFiles, ClusterSpec } from '../../../src/spec/types.ts';
import { CA_EXTENSIONS, CompanyPki, type IssueOptions } from '../../helpers/pki/company-pki.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { DAY_MS } from './fixtures.ts';

const pki = new CompanyPki();
const RSA = '-algorithm RSA -pkeyopt rsa_keygen_bits:2048';
beforeAll(() => {
  pki.issue('root');
  pki.issue('policy', { by: 'root', days: 900 });
  pki.issue('ec', { by: 'policy' });
  pki.issue('rsa', { by: 'policy', key: RSA });
});
afterAll(() => pki.remove());

const specOf = (named: ClusterSpec['pki'], more: Partial<ClusterSpec> = {}): ClusterSpec =>
  makeSpec({ overrides: { pki: named, ...more } });
const read = async (ca: CaFiles, more: Partial<ClusterSpec> = {}, nowMs?: number) =>
  (await readNamedCas(specOf({ ca }, more), nowMs)).ca ?? expect.fail('no CA');
const refusalOf = (reading: Promise<unknown>): Promise<QuorateError> =>
  reading.then(
    () => expect.fail('was accepted'),
    (error: QuorateError) => error,
  );
const namesIn = (pem = ''): readonly string[] => certificatesIn(pem).map((one) => inspectCertificate(one).commonName);

/** The file that a script prints. */
function made(script: string): string {
  pki.run(`(${script}) > made`);
  return pki.path('made');
}

describe('the forms of a key', () => {
  it.each([
    ['PKCS#1', 'rsa', 'openssl rsa -in rsa.key -traditional'],
    ['PKCS#8 with RSA', 'rsa', 'cat rsa.key'],
    ['PKCS#8 with ECDSA', 'ec', 'cat ec.key'],
    ['SEC 1', 'ec', 'openssl ec -in ec.key'],
    ['SEC 1 after its parameters', 'ec', 'openssl ecparam -name prime256v1; openssl ec -in ec.key'],
    ['CRLF', 'ec', "sed 's/$/\\r/' ec.key"],
    ['a dump before it', 'rsa', 'openssl pkey -in rsa.key -text'],
    ['certificates around it', 'ec', 'cat ec.crt ec.key root.crt'],
  ])('%s', async (_form, name, script) => {
    const { privateKey } = await read({ ...pki.filesOf(name), keyFile: made(script) });
    expect(createPrivateKey(privateKey).equals(createPrivateKey(pki.read(`${name}.key`)))).toBe(true);
    expect(privateKey).toMatch(/^-----BEGIN (RSA|EC) PRIVATE KEY-----\n[^-\r]+-----END \1 PRIVATE KEY-----\n$/);
  });
});

describe('the forms of a chain', () => {
  it.each([
    ['the root last', 'cat ec.chain'],
    ['the root first', 'cat root.crt policy.crt ec.crt'],
    ['mixed, with repeats and a sibling', 'cat policy.crt rsa.crt ec.crt root.crt policy.crt'],
    ['CRLF', "sed 's/$/\\r/' ec.chain"],
    ['text between the blocks', 'for one in ec policy root; do echo "# $one"; openssl x509 -in $one.crt -text; done'],
    ['no line end between the blocks', 'for one in ec policy root; do printf %s "$(cat $one.crt)"; done'],
    ['indented, as in YAML', "sed 's/^/    /' ec.chain"],
    ['escaped, as in JSON', `printf '{"ca_chain": "%s"}' "$(sed 's/$/\\\\n/' ec.chain | tr -d '\\n')"`],
    ['a root with trust settings', 'cat ec.crt policy.crt; openssl x509 -in root.crt -addtrust serverAuth'],
  ])('%s', async (_form, script) => {
    const { certificate, chain } = await read({ ...pki.filesOf('ec'), certFile: made(script) });
    expect(certificate).toBe(pki.read('ec.crt'));
    expect(chain).toBe(pki.read('policy.crt') + pki.read('ec.crt') + pki.read('root.crt'));
  });

  it('a root with its own key has no chain', async () => {
    expect(await read(pki.filesOf('root'))).toMatchObject({ certificate: pki.read('root.crt'), chain: undefined });
  });

  it('of two certificates for one key, the one that ends later', async () => {
    pki.issue('renewed', { by: 'policy', keyOf: 'ec', subject: '/O=Example/CN=ec', days: 2000 });
    const { certificate } = await read({ ...pki.filesOf('ec'), certFile: made('cat ec.chain renewed.crt') });
    expect(certificate).toBe(pki.read('renewed.crt'));
  });

  it('paths are relative to cluster.yaml', async () => {
    const { chain } = await read({ certFile: 'ec.chain', keyFile: './ec.key' }, { file: pki.path('cluster.yaml') });
    expect(namesIn(chain)).toEqual(['policy', 'ec', 'root']);
  });
});

describe('the command for another form makes a file that is read', () => {
  const PKCS7 = 'openssl crl2pkcs7 -nocrl -certfile ec.chain';
  const PKCS12 = 'openssl pkcs12 -export -in ec.chain -inkey ec.key -passout pass:secret';
  it.each<[string, string, string, (keyof CaFiles)[], string?]>([
    ['a certificate in DER', 'is DER', 'openssl x509 -in root.crt -outform DER', ['certFile'], 'root'],
    ['a key in DER', 'is DER', 'openssl pkey -in ec.key -outform DER', ['keyFile']],
    ['PKCS#12', 'is PKCS#12', PKCS12, ['certFile', 'keyFile']],
    ['PKCS#12 for the key', 'is PKCS#12', PKCS12, ['keyFile']],
    ['PKCS#7 in DER', 'is PKCS#7', `${PKCS7} -outform DER`, ['certFile']],
    ['PKCS#7 in PEM', 'is PKCS#7', PKCS7, ['certFile']],
    ['PKCS#7 as AD CS labels it', 'is PKCS#7', `${PKCS7} | sed 's/PKCS7/CERTIFICATE/; s/$/\\r/'`, ['certFile']],
    ['encrypted PKCS#8', 'encrypted', 'openssl pkey -in ec.key -aes256 -passout pass:secret', ['keyFile']],
    ['encrypted SEC 1', 'encrypted', 'openssl ec -in ec.key -aes256 -passout pass:secret', ['keyFile']],
  ])('%s', async (_form, cause, script, fields, name = 'ec') => {
    const path = pki.path("the team's file");
    pki.run(`(${script}) > "${path}"`);
    const filesAt = (file: string) => ({
      ...pki.filesOf(name),
      ...Object.fromEntries(fields.map((one) => [one, file])),
    });
    const { code, message, hint } = await refusalOf(read(filesAt(path)));
    expect([code, message]).toEqual(['CA_REFUSED', expect.stringContaining(cause)]);
    const command = /^run: (openssl .*)/.exec(hint)?.[1] ?? expect.fail(hint);
    pki.run(script.includes('-passout') ? `${command} -passin pass:secret` : command);
    expect((await read(filesAt(`${path}.pem`))).certificate).toBe(pki.read(`${name}.crt`));
  });
});

describe('refuses files', () => {
  it.each<[string, keyof CaFiles, string, RegExp]>([
    ['a key that does not match', 'keyFile', 'cat rsa.key', /key in .* matches no certificate in .*CN=ec/],
    ['two keys', 'keyFile', 'cat ec.key rsa.key', /several private keys/],
    ['a certificate for a key', 'keyFile', 'cat ec.crt', /no private key in PEM form, only CERTIFICATE/],
    ['a damaged key', 'keyFile', 'sed 2d ec.key', /private key in .* is damaged/],
    ['a request', 'certFile', 'cat ec.csr', /no certificate in PEM form, only CERTIFICATE REQUEST/],
    ['an empty file', 'certFile', 'true', /no certificate in PEM form$/],
    ['a file that is cut off', 'certFile', "sed '$d' ec.chain", /PEM block in .* is damaged or cut off/],
    ['a damaged certificate', 'certFile', 'cat ec.crt; sed 3d policy.crt', /certificate 2 in .* is damaged/],
    ['no root', 'certFile', 'cat ec.crt policy.crt', /ends at .*CN=policy.*issuer .*CN=root" is not in the file/],
    ['a gap', 'certFile', 'cat ec.crt root.crt', /ends at .*CN=ec.*issuer .*CN=policy" is not in the file/],
  ])('with %s', async (_what, field, script, cause) => {
    const { code, message } = await refusalOf(read({ ...pki.filesOf('ec'), [field]: made(script) }));
    expect([code, message]).toEqual(['CA_REFUSED', expect.stringMatching(cause)]);
  });

  it('with another root of the same name', async () => {
    pki.issue('namesake', { subject: '/O=Example/CN=root' });
    const files = { ...pki.filesOf('ec'), certFile: made('cat ec.crt policy.crt namesake.crt') };
    await expect(read(files)).rejects.toThrow(/CN=root" has another key in the file/);
  });

  it('that are not there', async () => {
    const { code, message } = await refusalOf(read({ ...pki.filesOf('ec'), keyFile: pki.path('gone') }));
    expect([code, message]).toEqual(['CREDENTIALS_UNREADABLE', expect.stringMatching(/spec\.pki\.ca: ENOENT.*gone/)]);
  });
});

const withLines = (...lines: readonly string[]): IssueOptions => ({ extensions: [...CA_EXTENSIONS, ...lines] });
const under = (options: IssueOptions): CaFiles => pki.issue('tried', { by: 'root', ...options });

describe('refuses a certificate', () => {
  const CURVE = '-algorithm EC -pkeyopt ec_paramgen_curve';
  it.each<[string, IssueOptions, string]>([
    ['that is no CA', { extensions: ['basicConstraints=CA:FALSE'] }, 'is not a CA certificate'],
    ['without extensions', { extensions: [] }, 'is not a CA certificate'],
    ['that may not sign', { extensions: ['basicConstraints=CA:TRUE', 'keyUsage=cRLSign'] }, 'is not a CA certificate'],
    ['that ends soon', { days: 20 }, 'within 30 days'],
    ['only for servers', withLines('extendedKeyUsage=serverAuth'), 'extendedKeyUsage without clientAuth'],
    ['with a short key', { key: '-algorithm RSA -pkeyopt rsa_keygen_bits:1024' }, 'RSA key of only 1024 bits'],
    ['with Ed25519', { key: '-algorithm ED25519' }, 'key of type ed25519'],
    ['with a curve that Go lacks', { key: `${CURVE}:secp256k1` }, 'key of type secp256k1'],
    ['with explicit parameters', { key: `${CURVE}:P-256 -pkeyopt ec_param_enc:explicit` }, 'explicit curve parameters'],
    ['signed with SHA-1', { signing: '-sha1' }, 'is signed with SHA-1'],
    ['with a negative serial number', { signing: '-set_serial -5' }, 'a negative serial number'],
    ['with an unknown critical extension', withLines('1.2.3.4=critical,ASN1:NULL'), 'critical extension 1.2.3.4'],
  ])('%s', async (_what, options, cause) => {
    const { code, message } = await refusalOf(read(under(options)));
    expect([code, message]).toEqual(['CA_REFUSED', expect.stringContaining(cause)]);
    expect(message).toContain(`"O=Example, CN=tried" in ${pki.path('tried.chain')}`);
  });

  it('whose issuer has expired, or that is not valid yet', async () => {
    const at = (days: number) => read(pki.filesOf('ec'), {}, Date.now() + days * DAY_MS);
    await expect(at(901)).rejects.toThrow(/CN=policy" .* expired on 20/);
    await expect(at(-1)).rejects.toThrow(/CN=ec" .* is not valid before 20/);
  });

  it('below an issuer that may have no CA below it', async () => {
    const last = pki.issue('last', { by: 'root', extensions: ['basicConstraints=critical,CA:TRUE,pathlen:0'] });
    await expect(read(last)).resolves.toBeDefined();
    await expect(read(under({ by: 'last' }))).rejects.toThrow(/CN=last" .* allows 0 CAs below it/);
  });

  it('with a key that FIPS forbids, only with fips', async () => {
    const files = under({ key: `${RSA} -pkeyopt rsa_keygen_pubexp:3` });
    await expect(read(files)).resolves.toBeDefined();
    await expect(read(files, { fips: true })).rejects.toThrow('exponent 3, which FIPS 140-3 does not approve');
    await expect(read(pki.filesOf('rsa'), { fips: true })).resolves.toBeDefined();
  });

  it('but none signed with RSA-PSS or Ed25519, or below an old root with SHA-1', async () => {
    pki.issue('old', { key: RSA, extensions: [], signing: '-sha1' });
    pki.issue('edwards', { key: '-algorithm ED25519' });
    const pss = '-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest';
    for (const options of [{ by: 'old' }, { by: 'old', signing: pss }, { by: 'edwards' }])
      expect(namesIn((await read(under(options))).chain)).toEqual(['tried', options.by]);
  });
});

// Go finds an issuer by the bytes of its name.
it.each([
  ['domain components, as AD CS has them', 'utf8only', '/DC=com/DC=example/CN=Issuing CA 2'],
  ['umlauts, commas and an address', 'utf8only', '/O=Müller, Söhne \\+ Co/OU=#1/emailAddress=pki@example.com/CN=K8s'],
  ['T61String and BMPString', 'default', '/O=Müller/CN=証明書'],
  ['several values in one part', 'nombstr', '/O=Example+OU=Platform/CN=K8s'],
])('certificates name their issuer in its own encoding: %s', async (_what, mask, subject) => {
  pki.write('mask.cnf', `[req]\ndistinguished_name=dn\nstring_mask=${mask}\n[dn]\n`);
  const ca = await read(under({ subject, request: '-utf8 -config mask.cnf' }));
  const request = { commonName: 'leaf', organizations: [], sans: [], usages: ['client' as const] };
  const { certificate } = await (await loadCa(ca))(request, Date.now());
  const issuer = Buffer.from(new X509Certificate(certificate).issuerName.toArrayBuffer());
  for (const pem of [certificate, ca.certificate]) expect(parseCertificate(pem).raw.includes(issuer)).toBe(true);
});

describe('name constraints', () => {
  const NAMES = 'cp1 cp2 cp3 w1 w2 localhost kubernetes default svc cluster.local'.split(' ');
  const DNS = NAMES.map((name) => `permitted;DNS:${name}`).join();
  const IP = 'permitted;IP:10.0.0.0/255.0.0.0,permitted;IP:127.0.0.1/255.255.255.255';
  const constrained = (constraints: string): IssueOptions => withLines(`nameConstraints=critical,${constraints}`);

  it.each([
    [`${DNS},${IP}`, undefined],
    ['permitted;email:example.com,excluded;DNS:example.com', undefined],
    [DNS.replace('DNS:cluster', 'DNS:.CLUSTER'), undefined],
    [DNS.replace('DNS:w2', 'DNS:.w2'), ['w2']],
    [DNS.replace('DNS:localhost', 'DNS:host'), ['localhost']],
    ['excluded;DNS:local', ['kubernetes.default.svc.cluster.local']],
    ['permitted;IP:10.88.0.0/255.255.255.0', ['10.43.0.1', '127.0.0.1']],
    ['excluded;IP:10.88.0.22/255.255.255.255,excluded;IP:::/::', ['10.88.0.22']],
  ])('%s', async (constraints, names) => {
    const reading = read(under(constrained(constraints)));
    if (names === undefined) await expect(reading).resolves.toBeDefined();
    else expect(await refusalOf(reading)).toMatchObject({ code: 'CA_REFUSED', data: { names } });
  });

  it("of an issuer count, and etcd's CA has names of its own", async () => {
    pki.issue('narrow', { by: 'root', ...constrained(IP) });
    const files = under({ by: 'narrow' });
    await expect(readNamedCas(specOf({ etcdCA: files }))).rejects.toThrow(/CN=narrow" exclude ::1$/);
    await expect(readNamedCas(specOf({ frontProxyCA: files }))).resolves.toHaveProperty('front-proxy-ca');
  });

  it('on subjects are refused', async () => {
    const files = under(withLines('nameConstraints=permitted;dirName:company', '[company]', 'O=Example'));
    await expect(read(files)).rejects.toThrow('restrict subjects');
  });
});

describe('refuses one CA for two purposes', () => {
  it.each([
    ['ec', 'ec', /cluster CA .* has the same key as the etcd CA/],
    ['policy', 'ec', /cluster CA .* is an issuer of the etcd CA/],
    ['ec', 'root', /etcd CA .* is an issuer of the cluster CA/],
  ])('%s and %s', async (ca, etcd, cause) => {
    await expect(readNamedCas(specOf({ ca: pki.filesOf(ca), etcdCA: pki.filesOf(etcd) }))).rejects.toThrow(cause);
  });

  it('also under two names, but takes siblings', async () => {
    const ca = pki.filesOf('ec');
    await expect(readNamedCas(specOf({ ca, frontProxyCA: under({ keyOf: 'ec' }) }))).rejects.toThrow('same key');
    expect(Object.keys(await readNamedCas(specOf({ ca, etcdCA: pki.filesOf('rsa') })))).toEqual(['ca', 'etcd/ca']);
  });
});
