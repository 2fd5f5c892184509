// The client of one look at a cluster, against a server that speaks HTTP/2 as an API server does.
import { once } from 'node:events';
import { constants, createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { createServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { createKubeClient, type KubeClient } from '../../../../src/cluster/kube/client.ts';
import type { ApiTarget } from '../../../../src/cluster/kube/transport.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { sharing } from '../../../../src/core/sharing.ts';
import { isTimeout } from '../../../../src/core/time/timeout-error.ts';
import { createCa, loadCa } from '../../../../src/pki/certificate.ts';

const authority = await createCa('kubernetes', Date.now());
const ca = authority.certificate;
const leaf = { commonName: 'someone', organizations: [], sans: ['127.0.0.1'], usages: ['server', 'client'] as const };
const { certificate: cert, privateKey: key } = await (await loadCa(authority))(leaf, Date.now());

type Listener = (request: Http2ServerRequest, response: Http2ServerResponse, sockets: readonly Socket[]) => unknown;

async function start(listener: Listener, hasHttp2 = true) {
  const settings = { cert, key, ca, requestCert: true };
  const api = hasHttp2 ? createSecureServer({ ...settings, allowHTTP1: true }) : createServer(settings);
  const requests: string[] = [];
  const sockets: Socket[] = [];
  api.on('connection', (socket: Socket) => sockets.push(socket));
  api.on('request', (request: Http2ServerRequest, response: Http2ServerResponse) => {
    requests.push(`${request.method} HTTP/${request.httpVersionMajor}`);
    listener(request, response, sockets);
  });
  await once(api.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    api.close();
    for (const socket of sockets) socket.destroy();
  });
  const server = `https://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const look = <T>(work: (kube: KubeClient) => Promise<T>, more: Partial<ApiTarget> = {}) =>
    sharing(silentContext(), async (own) => work(await createKubeClient(own, { server, ca, cert, key, ...more })));
  return { look, requests, sockets };
}

const readMany = (kube: KubeClient, length: number) =>
  Promise.all(Array.from({ length }, (_, index) => kube.request<{ path: string }>('read', `/${index}`)));
const paths = (length: number) => Array.from({ length }, (_, index) => ({ path: `/${index}` }));
const echo: Listener = ({ url }, response) => response.end(JSON.stringify({ path: url }));
const cut = (sockets: readonly Socket[]) => sockets.at(-1)?.destroy();

it('sixteen reads cost one connection and one round trip', async () => {
  const held: Parameters<Listener>[] = [];
  const { look, sockets } = await start((...call) => held.push(call) === 16 && held.map((one) => echo(...one)));
  expect(await look((kube) => readMany(kube, 16))).toEqual(paths(16));
  expect(sockets).toHaveLength(1);
});

it('a server without HTTP/2 gets four connections, after the one that has shown it', async () => {
  const { look, sockets } = await start(echo, false);
  expect(await look((kube) => readMany(kube, 40))).toEqual(paths(40));
  expect(sockets.length).toBeLessThanOrEqual(5);
});

it('large and compressed responses arrive whole', async () => {
  const body = JSON.stringify({ path: 'ü'.repeat(2_000_000) });
  const { look } = await start(({ url }, response) => {
    if (url === '/1') response.setHeader('content-encoding', 'gzip');
    response.end(url === '/1' ? gzipSync(body) : body);
  });
  expect((await look((kube) => readMany(kube, 2))).map(({ path }) => path.length)).toEqual([2_000_000, 2_000_000]);
});

it('a server that asks its client to reconnect fails no request', async () => {
  const { look, sockets } = await start((request, response, all) => {
    const { session, id = 0 } = request.stream;
    if (all.length === 1 && id === 5) session?.goaway(constants.NGHTTP2_NO_ERROR, id);
    if (all.length > 1 || id <= 5) echo(request, response, all);
  });
  expect(await look((kube) => readMany(kube, 20))).toEqual(paths(20));
  expect(sockets.length).toBeGreaterThan(1);
});

it('reads that a load balancer cuts off are repeated on a new connection', async () => {
  const { look, sockets } = await start((request, response, all) =>
    all.length === 1 ? cut(all) : echo(request, response, all),
  );
  expect(await look((kube) => readMany(kube, 20))).toEqual(paths(20));
  expect(sockets).toHaveLength(2);
});

it('a dry run that is cut off is repeated, so that no webhook gets the blame', async () => {
  const { look, requests } = await start((request, response, all) =>
    all.length === 1 ? cut(all) : response.end(JSON.stringify({ method: request.method })),
  );
  const trial = { method: 'POST', body: {}, query: { dryRun: 'All' } } as const;
  expect(await look((kube) => kube.request('try', '/', trial))).toEqual({ method: 'POST' });
  expect(requests).toEqual(['POST HTTP/2', 'POST HTTP/2']);
});

it('a write gets a connection of its own, and is not repeated', async () => {
  const { look, requests } = await start((_request, _response, all) => cut(all));
  const writing = look((kube) => kube.request('write', '/', { method: 'POST', body: {} }));
  await expect(writing).rejects.toMatchObject({ code: 'API_UNREACHABLE' });
  expect(requests).toEqual(['POST HTTP/1']);
});

it.each<[string, Listener]>([
  ['connection', (_request, response, all) => response.write('{}', () => cut(all))],
  ['stream', ({ stream }, response) => response.write('{}', () => stream.destroy(new Error('panic')))],
])('a response whose %s ends early is an error', async (_what, listener) => {
  const { look } = await start(listener);
  await expect(look((kube) => kube.request('read', '/'))).rejects.toMatchObject({ code: 'API_UNREACHABLE' });
});

it('after a timeout, a new connection may reach another server, and slow requests go on', async () => {
  const held: Parameters<Listener>[] = [];
  const { look, sockets } = await start((...call) => {
    if (call[0].url !== '/late') held.push(call);
    if (held.length === 2) for (const one of held) echo(...one);
  });
  await look(async (kube) => {
    const slow = kube.request('read', '/slow');
    await expect(kube.request('read', '/late', { timeoutMs: 100 })).rejects.toSatisfy(isTimeout);
    expect(await Promise.all([slow, kube.request('read', '/next')])).toEqual([{ path: '/slow' }, { path: '/next' }]);
  });
  expect(sockets).toHaveLength(2);
});

it.each([{ serverName: 'other' }, { ca: undefined }])('the certificate is verified: %j', async (wrong) => {
  const { look, requests } = await start(echo);
  await expect(look((kube) => kube.request('read', '/'), wrong)).rejects.toThrow('certificate');
  expect(requests).toEqual([]);
});
