import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { countObjects } from '../../../src/backup/scratch-cluster.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { createKubeClient } from '../../../src/cluster/kube/client.ts';
import { silentContext } from '../../../src/core/context.ts';
import { createCa, loadCa } from '../../../src/pki/certificate.ts';

const NAMES = Array.from({ length: 250 }, (_, i) => `secret-${i}`);
/** Paths and what was accepted, in order. */
const asked: string[] = [];
let server: ReturnType<typeof createServer>;
let access: KubeClient;

beforeAll(async () => {
  const nowMs = Date.now();
  const ca = await createCa('test-ca', nowMs);
  const about = { commonName: 'api', organizations: [], sans: ['127.0.0.1'], usages: ['server', 'client'] as const };
  const pair = await (await loadCa(ca))({ ...about, ttlMs: 3_600_000 }, nowMs);
  // As an API server answers: pages with a token, and null for an empty list.
  server = createServer({ cert: pair.certificate, key: pair.privateKey }, (request, response) => {
    const url = new URL(request.url ?? '', 'https://127.0.0.1');
    asked.push(`${url.pathname} ${request.headers.accept}`);
    const names = url.pathname === '/empty' ? [] : NAMES;
    const from = Number(url.searchParams.get('continue') ?? 0);
    const to = from + Number(url.searchParams.get('limit'));
    const items = names.slice(from, to).map((name) => ({ metadata: { namespace: 'a', name } }));
    const more = to < names.length ? { continue: String(to), remainingItemCount: names.length - to } : {};
    response.end(JSON.stringify({ metadata: more, items: items.length === 0 ? null : items }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;

  access = await createKubeClient(silentContext(), { server: `https://127.0.0.1:${port}`, ca: ca.certificate });
});
afterAll(() => new Promise((resolve) => server.close(resolve)));

describe('objects of the rehearsal', () => {
  it('are counted without their content, all of them read or only the first', async () => {
    expect(await countObjects(access, '/secrets', true)).toEqual({ count: 250, first: 'a/secret-0' });
    expect(asked).toHaveLength(3);
    for (const line of asked) expect(line).toContain('as=PartialObjectMetadataList');
    expect(await countObjects(access, '/secrets', false)).toEqual({ count: 250, first: 'a/secret-0' });
  });

  it('may be none', async () => {
    expect(await countObjects(access, '/empty', true)).toEqual({ count: 0 });
  });
});
