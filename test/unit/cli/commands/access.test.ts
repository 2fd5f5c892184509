import '../../../../src/pki/reflect-metadata.ts';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { Pkcs10CertificateRequest, X509CertificateGenerator } from '@peculiar/x509';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { renderAccess } from '../../../../src/cli/commands/kubeconfig/list.ts';
import { kubeconfigFor } from '../../../../src/cli/commands/kubeconfig/print.ts';
import { renderRevoked } from '../../../../src/cli/commands/kubeconfig/revoke.ts';
import { accessRequest, type UserAccessFlags } from '../../../../src/cli/kubeconfig/person.ts';
import { listAccess, revokeAccess } from '../../../../src/cluster/kube/access/access.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { createCa, type KeyPair } from '../../../../src/pki/certificate.ts';
import { inspectCertificate } from '../../../../src/pki/inspect.ts';
import { type ApiAnswer, type ApiRequest, type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const CSRS = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
const RBAC = '/apis/rbac.authorization.k8s.io/v1';
const HOUR_MS = 3_600_000;
const spec = makeSpec();

interface Stored {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly annotations?: Record<string, string>;
  };
  readonly [field: string]: unknown;
}
interface SigningRequest extends Stored {
  readonly spec: { readonly request: string; readonly expirationSeconds: number };
  readonly status?: { readonly certificate?: string; readonly conditions?: readonly object[] };
}

let ca: KeyPair;
beforeAll(async () => {
  ca = await createCa('kubernetes', Date.now());
});

/** An API server with role bindings, and a signer like upstream's: it takes a moment, and needs an approval. */
let bindings: Stored[];
let csrs: Map<string, SigningRequest>;
let isRefused: boolean;
let ctx: ReturnType<typeof recordingContext>;
let api: FakeApi;
beforeEach(async () => {
  bindings = [];
  csrs = new Map();
  isRefused = false;
  remembered = [];
  ctx = recordingContext();
  api = await startApi(ctx, (request) => csrAnswer(request) ?? rbacAnswer(request));
  Object.assign(api.kube, { ca: ca.certificate });
});
afterEach(() => api.close());

function csrAnswer({ method, path, body }: ApiRequest): ApiAnswer {
  if (!path.startsWith(CSRS)) return undefined;
  const sent = body as SigningRequest;
  const [name = sent.metadata.name, part] = path
    .slice(CSRS.length + 1)
    .split('/')
    .filter(Boolean);
  if (method === 'DELETE') csrs.delete(name);
  else if (method !== 'GET') csrs.set(name, sent);
  if (part === 'approval' && isRefused) {
    csrs.set(name, {
      ...sent,
      status: { conditions: [{ type: 'Failed', status: 'True', message: 'no such signer' }] },
    });
  } else if (part === 'approval') void sign(name, sent);
  const found = csrs.get(name);
  return { body: found ?? { kind: 'Status', status: 'Success' } };
}

/** Validity as in pkg/controller/certificates/authority/policies.go. */
async function sign(name: string, request: SigningRequest): Promise<void> {
  const asked = new Pkcs10CertificateRequest(Buffer.from(request.spec.request, 'base64').toString());
  expect(await asked.verify()).toBe(true);
  const key = createPrivateKey(ca.privateKey).export({ type: 'pkcs8', format: 'der' });
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const ttlMs = request.spec.expirationSeconds * 1000;
  const made = await X509CertificateGenerator.create({
    serialNumber: '01',
    subject: asked.subjectName,
    issuer: new X509Certificate(ca.certificate).issuer,
    publicKey: asked.publicKey,
    signingKey: await crypto.subtle.importKey('pkcs8', key, algorithm, false, ['sign']),
    signingAlgorithm: algorithm,
    notBefore: new Date(Date.now() - HOUR_MS / 12),
    notAfter: new Date(Date.now() + ttlMs - (ttlMs < 8 * HOUR_MS ? 0 : HOUR_MS / 12)),
  });
  csrs.set(name, { ...request, status: { certificate: Buffer.from(made.toString('pem')).toString('base64') } });
}

const named = (...names: string[]) => ({ body: { items: names.map((name) => ({ metadata: { name } })) } });

function rbacAnswer({ method, path, body }: ApiRequest): ApiAnswer {
  if (path === RBAC) {
    const kinds = { clusterrolebindings: 'ClusterRoleBinding', rolebindings: 'RoleBinding' };
    const resources = Object.entries(kinds).map(([name, kind]) => ({ name, kind, namespaced: kind === 'RoleBinding' }));
    return { body: { resources } };
  }
  if (path === `${RBAC}/clusterroles`) return named('view', 'edit', 'cluster-admin', 'system:node');
  if (path === '/api/v1/namespaces') return named('shop', 'stock');
  if (path === `${RBAC}/clusterrolebindings` || path === `${RBAC}/rolebindings`) {
    const isWanted = ({ metadata }: Stored) =>
      (metadata.namespace === undefined) === path.endsWith('/clusterrolebindings');
    return { body: { items: bindings.filter(isWanted) } };
  }
  if (method === 'PATCH') {
    bindings.push(body as Stored);
    return { status: 201, body };
  }
  const [name, , namespace] = decodeURIComponent(path).split('/').reverse();
  const isMeant = ({ metadata }: Stored) =>
    metadata.name === name && (metadata.namespace === undefined || metadata.namespace === namespace);
  const found = bindings.some(isMeant);
  bindings = bindings.filter((binding) => !isMeant(binding));
  return found ? { body: { kind: 'Status', status: 'Success' } } : undefined;
}

let remembered: string[];
const remember = async (names: readonly string[]) => void remembered.push(...names);

const give = (flags: UserAccessFlags) =>
  kubeconfigFor(ctx, spec, api.kube, accessRequest(flags) ?? expect.fail('is for a person'));

const certificateIn = (kubeconfig: string) => {
  const [{ user }] = parse(kubeconfig).users;
  return Buffer.from(user['client-certificate-data'], 'base64').toString();
};

describe('access for a person', () => {
  it('is a certificate with a role, valid for eight hours unless another expiry is given', async () => {
    const before = Date.now();
    const { kubeconfig, access } = await give({ for: 'alice' });
    const info = inspectCertificate(certificateIn(kubeconfig));
    const group = `quorate:access:${access.id}`;
    expect(info).toMatchObject({ commonName: 'alice', organizations: [group] });
    const { publicKey } = new X509Certificate(ca.certificate);
    expect(new X509Certificate(certificateIn(kubeconfig)).verify(publicKey)).toBe(true);
    expect(access.expiresMs).toBe(info.notAfter.getTime());
    // Certificates have whole seconds.
    expect(access.expiresMs).toBeGreaterThanOrEqual(before + 8 * HOUR_MS - 1000);
    expect(bindings).toMatchObject([
      { kind: 'RoleBinding', metadata: { name: group, namespace: 'kube-system' }, subjects: [] },
      { kind: 'ClusterRoleBinding', roleRef: { kind: 'ClusterRole', name: 'view' }, subjects: [{ name: group }] },
    ]);
    expect(csrs.size).toBe(0);
  });

  it('has a context of its own beside that of the administrator, in the first namespace', async () => {
    const { kubeconfig } = await give({ for: 'bob@example.com', role: 'edit', namespace: ['shop', 'stock'] });
    expect(parse(kubeconfig)).toMatchObject({
      clusters: [{ name: `quorate-${spec.name}` }],
      contexts: [{ name: `bob@example.com@quorate-${spec.name}`, context: { namespace: 'shop' } }],
    });
    expect(bindings.map(({ kind, metadata }) => `${kind} ${metadata.namespace}`)).toEqual([
      'RoleBinding kube-system',
      'RoleBinding shop',
      'RoleBinding stock',
    ]);
  });

  it('never sends the key, nor writes it to an event', async () => {
    const { kubeconfig } = await give({ for: 'alice' });
    const [{ user }] = parse(kubeconfig).users;
    const key = Buffer.from(user['client-key-data'], 'base64').toString();
    expect(new X509Certificate(certificateIn(kubeconfig)).checkPrivateKey(createPrivateKey(key))).toBe(true);
    const [, line = ''] = key.split('\n');
    const sent = JSON.stringify([api.requests, ctx.events]);
    for (const secret of [line, user['client-key-data']]) expect(sent).not.toContain(secret);
    expect(ctx.redactor.redact(user['client-key-data'])).toBe('[redacted]');
  });

  it('can be limited to the permissions of a group', async () => {
    const { kubeconfig, access } = await give({ for: 'alice', group: ['developers'] });
    expect(access).not.toHaveProperty('role');
    expect(inspectCertificate(certificateIn(kubeconfig)).organizations[0]).toBe('developers');
    expect((await listAccess(api.kube)).access).toEqual([access]);
  });

  it('gives nothing if the cluster does not sign', async () => {
    isRefused = true;
    await expect(give({ for: 'alice' })).rejects.toMatchObject({
      code: 'KUBE_FAILED',
      message: 'the cluster did not sign the certificate: no such signer',
    });
    expect([bindings, csrs.size]).toEqual([[], 0]);
  });

  it('needs a role and namespaces that exist', async () => {
    const wrong = (flags: UserAccessFlags) => expect(give({ for: 'alice', ...flags })).rejects;
    await wrong({ role: 'veiw' }).toMatchObject({ code: 'USAGE', hint: 'did you mean view?' });
    await wrong({ namespace: ['shop', 'attic'] }).toMatchObject({ message: 'the cluster has no namespace "attic"' });
    expect([bindings, csrs.size]).toEqual([[], 0]);
  });
});

describe('the options of a person', () => {
  it.each([
    [{ role: 'view' }, '--role needs --for'],
    [{ for: 'system:kube-scheduler' }, 'is reserved for Kubernetes components'],
    [{ for: 'alice', group: ['system:masters'] }, 'is reserved for Kubernetes components'],
    [{ for: 'alice', group: ['kubeadm:cluster-admins'] }, 'is reserved for Kubernetes components'],
    [{ for: 'alice', group: ['quorate:access:bob-00000000'] }, 'is reserved for Kubernetes components'],
    [{ for: ' ' }, 'cannot be a name'],
    [{ for: 'a\nb' }, 'cannot be a name'],
    [{ for: 'a'.repeat(65) }, 'cannot be a name'],
    [{ for: 'alice', expires: 599_000 }, 'less than 10 minutes'],
  ])('refuse %j', (flags, message) => {
    expect(() => accessRequest(flags)).toThrow(message);
  });

  it('are not needed for the kubeconfig of administrators', () => expect(accessRequest({})).toBeUndefined());
});

const standing = (name: string, subject: object, namespace?: string): Stored => ({
  kind: namespace === undefined ? 'ClusterRoleBinding' : 'RoleBinding',
  metadata: { name, ...(namespace === undefined ? {} : { namespace }) },
  roleRef: { kind: 'ClusterRole', name: 'edit' },
  subjects: [subject],
});

describe('people with access', () => {
  it('are listed with their permissions, and with bindings that never expire', async () => {
    bindings.push(
      standing('cluster-admin', { kind: 'Group', name: 'system:masters' }),
      standing('kubeadm:cluster-admins', { kind: 'Group', name: 'kubeadm:cluster-admins' }),
      standing('robot', { kind: 'ServiceAccount', name: 'robot', namespace: 'shop' }, 'shop'),
      standing('developers', { kind: 'Group', name: 'developers' }, 'shop'),
    );
    const { access: alice } = await give({ for: 'alice', expires: 10 * HOUR_MS });
    const { access: bob } = await give({ for: 'bob', role: 'edit', namespace: ['shop', 'stock'], expires: HOUR_MS });
    const report = await listAccess(api.kube);
    expect(report.access).toEqual([bob, alice]);
    const text = renderAccess(report, PLAIN_THEME, bob.expiresMs - HOUR_MS / 2);
    expect(text.replaceAll(/-[0-9a-f]{8}/g, '-00000000').replace(/in 9h\d*m?/, 'in 9h30m')).toMatchInlineSnapshot(`
      "USER   ROLE  NAMESPACES   GROUPS  EXPIRES   ID
      bob    edit  shop, stock  -       in 30m    bob-00000000
      alice  view  all          -       in 9h30m  alice-00000000

      until the binding is deleted:
      KIND   NAME                    ROLE  NAMESPACE  BINDING
      Group  kubeadm:cluster-admins  edit  all        kubeadm:cluster-admins
      Group  developers              edit  shop       developers"
    `);
  });

  it('lose access immediately, and a later certificate does not restore the first', async () => {
    const { access: lost } = await give({ for: 'alice' });
    const { ended, remaining } = await revokeAccess(api.kube, ['alice'], remember);
    expect([ended, remaining, bindings]).toEqual([[lost], [], []]);
    const { access: later } = await give({ for: 'alice' });
    expect(JSON.stringify(bindings)).not.toContain(lost.id);
    expect((await listAccess(api.kube)).access).toEqual([later]);
  });

  it('lose one certificate by its id, in every namespace, and keep the other', async () => {
    const { access: first } = await give({ for: 'alice', namespace: ['shop', 'stock'] });
    const { access: second } = await give({ for: 'alice' });
    await revokeAccess(api.kube, [first.id], remember);
    expect((await listAccess(api.kube)).access).toEqual([second]);
    expect(JSON.stringify(bindings)).not.toContain(first.id);
  });

  it('are warned of bindings that apply until the certificate expires', async () => {
    bindings.push(
      standing('by-hand', { kind: 'User', name: 'alice' }),
      standing('developers', { kind: 'Group', name: 'developers' }, 'shop'),
      standing('others', { kind: 'Group', name: 'others' }),
    );
    await give({ for: 'alice', group: ['developers'] });
    const report = await revokeAccess(api.kube, ['alice'], remember);
    expect(report.remaining.map(({ binding }) => binding)).toEqual(['by-hand', 'developers']);
    const text = renderRevoked({ ...report, endTokens: 'the command' }, PLAIN_THEME);
    expect(text).toMatch(/apply until the certificate expires.*tokens.*stay valid.*to end them: the command/s);
  });

  it('can be revoked after their namespace was deleted, and again after a run that was killed', async () => {
    const { access } = await give({ for: 'alice', namespace: ['shop'] });
    bindings = bindings.filter(({ metadata }) => metadata.namespace !== 'shop');
    await expect(revokeAccess(api.kube, ['alice'], () => Promise.reject(new Error('killed')))).rejects.toThrow();
    await revokeAccess(api.kube, ['alice'], remember);
    expect([bindings, remembered]).toEqual([[], [`quorate:access:${access.id}`]]);
  });

  it('cannot lose what they do not have', async () => {
    const { access } = await give({ for: 'alice' });
    await expect(revokeAccess(api.kube, ['alice', 'carol'], remember)).rejects.toMatchObject({
      code: 'ACCESS_NOT_FOUND',
      data: { unknown: ['carol'] },
    });
    expect((await listAccess(api.kube)).access).toEqual([access]);
  });

  it('disappear when the CA that signed their certificate is replaced', async () => {
    await give({ for: 'alice' });
    const { certificate } = await createCa('kubernetes', Date.now());
    const trust = (bundle: string) => {
      Object.assign(api.kube, { ca: bundle });
    };
    trust(certificate + ca.certificate);
    expect((await listAccess(api.kube)).access).toHaveLength(1);
    trust(certificate);
    expect(await listAccess(api.kube)).toEqual({ access: [], standing: [] });
  });

  it('disappear once their certificate has expired, and the next change removes their bindings', async () => {
    await give({ for: 'alice' });
    const binding = bindings.at(-1);
    const record = JSON.parse(binding?.metadata.annotations?.['quorate/access'] ?? '');
    const annotations = { 'quorate/access': JSON.stringify({ ...record, expires: '2026-01-01T00:00:00.000Z' }) };
    bindings = bindings.map((one) => ({ ...one, metadata: { ...one.metadata, annotations } }));
    expect(await listAccess(api.kube)).toEqual({ access: [], standing: [] });
    await expect(revokeAccess(api.kube, ['alice'], remember)).rejects.toMatchObject({ code: 'ACCESS_NOT_FOUND' });
    const { access } = await give({ for: 'bob' });
    expect([...new Set(bindings.map(({ metadata }) => metadata.name))]).toEqual([`quorate:access:${access.id}`]);
  });
});
