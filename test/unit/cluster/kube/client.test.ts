// Retries, pages and types of the client.
import { afterEach, describe, expect, expectTypeOf, it } from 'vitest';
import { rewriteSecrets } from '../../../../src/cluster/kube/rewrite-secrets.ts';
import { readNodes } from '../../../../src/cluster/observe/read-kube.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { type ApiAnswer, type ApiRequest, type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';

let api: FakeApi;
afterEach(() => api.close());

const start = async (answer: (request: ApiRequest) => ApiAnswer) => {
  api = await startApi(silentContext(), answer);
  return api.kube;
};
const failure = (status: number, message: string, more: object = {}) => ({
  status,
  body: { kind: 'Status', message, ...more },
});
const asked = () =>
  api.requests.map(({ method, path, query }) => `${method} ${path} ${query.get('continue') ?? ''}`.trim());

describe('an API server that is busy', () => {
  it('is asked again when it says after how long', async () => {
    const kube = await start(() =>
      api.requests.length < 3
        ? { ...failure(429, 'storage is (re)initializing'), headers: { 'retry-after': '0' } }
        : { body: { kind: 'NodeList', items: [] } },
    );
    expect(await readNodes(kube)).toEqual([]);
    expect(api.requests).toHaveLength(3);
  });

  it('is not asked again when it does not', async () => {
    const kube = await start(() => failure(429, 'too many requests'));
    await expect(readNodes(kube)).rejects.toMatchObject({ code: 'KUBE_FAILED', data: { status: 429 } });
    expect(api.requests).toHaveLength(1);
  });
});

describe('a list whose later pages have expired', () => {
  const secret = (name: string) => ({ metadata: { name, namespace: 'x' } });

  it('goes on with the token that the server sends instead', async () => {
    const kube = await start(({ method, query }) => {
      if (method === 'PUT') return { body: {} };
      const after = query.get('continue');
      if (after === 'old') return failure(410, 'expired', { metadata: { continue: 'new' } });
      const metadata = after === null ? { continue: 'old' } : {};
      return { body: { kind: 'SecretList', metadata, items: [secret(after ?? 'first')] } };
    });
    expect(await rewriteSecrets(silentContext(), async () => kube)).toBe(2);
    expect(asked()).toEqual([
      'GET /api/v1/secrets',
      'PUT /api/v1/namespaces/x/secrets/first',
      'GET /api/v1/secrets old',
      'GET /api/v1/secrets new',
      'PUT /api/v1/namespaces/x/secrets/new',
    ]);
  });

  it('is given up without one', async () => {
    const kube = await start(() => failure(410, 'expired'));
    await expect(rewriteSecrets(silentContext(), async () => kube)).rejects.toThrow('list secrets: expired');
  });
});

describe('objects', () => {
  it('have the fields and times of the API, also for the compiler', async () => {
    const spec = { renewTime: '2026-01-02T03:04:05.678901Z', unknownToTheLibrary: true };
    const kube = await start(({ body }) => ({ body: body ?? { spec, items: null, metadata: { continue: 'next' } } }));
    const place = { namespace: 'a', name: 'b' };
    const lease = await kube.get('Lease', place);
    expect((await kube.replace('renew', 'Lease', place, lease)).spec).toEqual(spec);
    expect((await kube.list('Pod')).metadata?.continue).toBe('next');
    expectTypeOf(lease.metadata?.creationTimestamp).toEqualTypeOf<string | undefined>();
    expectTypeOf<{ spec: { renewTime: string } }>().not.toExtend<typeof lease>();
    const policy = await kube.get('NetworkPolicy', place);
    type Rule = NonNullable<NonNullable<typeof policy.spec>['ingress']>[number];
    expectTypeOf<keyof Rule>().toEqualTypeOf<'from' | 'ports'>();
  });

  it('without a name are not deleted: that path is their collection', async () => {
    const kube = await start(() => ({ body: {} }));
    await expect(kube.delete('delete', 'Pod', { namespace: 'a', name: '' })).rejects.toThrow('has no name');
    expect(asked()).toEqual([]);
  });
});
