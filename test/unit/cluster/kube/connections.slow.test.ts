// The client against a TLS server that closes, cuts and holds its connections.
import { once } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createKubeClient, overFewConnections } from '../../../../src/cluster/kube/client.ts';
import { kubeconfigOf, targetOf } from '../../../../src/cluster/kube/credentials.ts';
import { execInPod } from '../../../../src/cluster/kube/exec.ts';
import { type ApiTarget, createTransport } from '../../../../src/cluster/kube/transport.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { isTimeout } from '../../../../src/core/time/timeout-error.ts';
import { createCa, loadCa } from '../../../../src/pki/certificate.ts';
import { startProxy } from '../../../helpers/api/api-proxy.ts';
import { serveExec } from '../../../helpers/api/exec-server.ts';

const ctx = silentContext();
const authority = await createCa('kubernetes', Date.now());
const ca = authority.certificate;
const sans = ['127.0.0.1', '::1', 'localhost'];
const leaf = { commonName: 'someone', organizations: [], sans, usages: ['server', 'client'] as const };
const { certificate: cert, privateKey: key } = await (await loadCa(authority))(leaf, Date.now());
const CONTAINER = { namespace: 'a', pod: 'a', container: 'a' };
const NODE = { name: 'a' };

async function start(listener: RequestListener = (_request, response) => response.end('{}')) {
  const requests: IncomingMessage[] = [];
  /** One for each connection. */
  const closed: Promise<unknown>[] = [];
  const api = createServer({ cert, key, ca, requestCert: true, keepAliveTimeout: 0 });
  api.on('request', (request) => requests.push(request)).on('request', listener);
  api.on('secureConnection', (socket) => closed.push(new Promise((resolve) => socket.on('close', resolve))));
  serveExec(api, ({ exit }) => exit(3));
  await once(api.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => api.close().closeAllConnections());
  const server = `https://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const connect = (more: Partial<ApiTarget> = {}) =>
    createKubeClient(ctx, targetOf(kubeconfigOf({ server, ca, cert, key, ...more })));
  return { api, server, requests, closed, connect, kube: await connect() };
}

describe('connections', () => {
  it('carry chunked responses of any size whole, are reused, and close when idle', async () => {
    const { kube, closed } = await start(({ url = '' }, response) => {
      const size = Number(url.split('/').at(-1));
      const body = JSON.stringify({ metadata: { name: 'ü'.repeat(size) } });
      if (size % 2 === 1) response.setHeader('content-encoding', 'gzip');
      response.setHeader('content-type', 'application/json').flushHeaders();
      response.end(size % 2 === 1 ? gzipSync(body) : body);
    });
    const few = overFewConnections(kube);
    const sizes = Array.from({ length: 36 }, (_, i) => ([10, 20_000, 400_000][i % 3] ?? 0) + i);
    const nodes = await Promise.all(sizes.map((size) => few.get('Node', { name: String(size) })));
    expect(nodes.map(({ metadata }) => metadata?.name?.length)).toEqual(sizes);
    expect(closed.length).toBeLessThanOrEqual(4);
    await Promise.all(closed);
  });

  it('that are stale cost a read one more request, and never carry a write', async () => {
    // However slow the host is, the idle connections must stay.
    vi.spyOn(Socket.prototype, 'setTimeout').mockReturnThis();
    onTestFinished(() => void vi.restoreAllMocks());
    const used = new Set<unknown>();
    const { kube, requests } = await start(({ socket }, response) => {
      if (used.has(socket)) socket.destroy();
      else response.end('{}');
      used.add(socket);
    });
    await Promise.all([kube.get('Node', NODE), kube.get('Node', NODE)]);
    await kube.get('Node', NODE);
    await kube.create('create', 'Node', {});
    expect(requests.map(({ method }) => method)).toEqual(['GET', 'GET', 'GET', 'GET', 'POST']);
    expect(kube.isBroken()).toBe(false);
  });

  it.each(['POST', 'PUT', 'PATCH', 'DELETE'] as const)('that break do not repeat a %s', async (method) => {
    const { kube, requests } = await start((request, response) =>
      request.method === 'GET' ? response.end('{}') : request.socket.destroy(),
    );
    await kube.get('Node', NODE);
    await expect(kube.request('write', '/', { method, body: {} })).rejects.toMatchObject({ code: 'API_UNREACHABLE' });
    expect([requests.length, kube.isBroken()]).toEqual([2, true]);
  });

  it.each(['GET', 'POST'] as const)('that a load balancer closes in the handshake do not fail a %s', async (method) => {
    const { api, kube, requests } = await start();
    api.once('connection', (socket) => socket.destroy());
    await kube.request('request', '/', { method });
    expect([requests.length, kube.isBroken()]).toEqual([1, false]);
  });

  it('that keep breaking carry a read three times, and a probe once', async () => {
    const { kube, requests } = await start(({ socket }) => socket.destroy());
    await expect(kube.get('Node', NODE)).rejects.toMatchObject({ code: 'API_UNREACHABLE' });
    expect(requests).toHaveLength(3);
    await expect((await createTransport(kube.target, 'new')).send('/readyz')).rejects.toThrow('socket hang up');
    expect(requests).toHaveLength(4);
  });

  it('of probes are always new', async () => {
    const { kube, closed } = await start();
    const transport = await createTransport(kube.target, 'new');
    await transport.send('/readyz');
    await transport.send('/readyz');
    expect(closed).toHaveLength(2);
  });
});

describe('a response', () => {
  it.each<[string, RequestListener]>([
    ['cut between chunks', ({ socket }, response) => response.write('{}', () => socket.destroy())],
    [
      'shorter than its length',
      ({ socket }, response) => response.setHeader('content-length', 9).write('{}', () => socket.end()),
    ],
    [
      'half a gzip stream',
      (_, response) => response.setHeader('content-encoding', 'gzip').end(gzipSync('{}').subarray(0, -4)),
    ],
    ['a login page', (_, response) => response.end('<html>')],
  ])('that is %s is an error', async (_what, listener) => {
    await expect((await start(listener)).kube.get('Node', NODE)).rejects.toMatchObject({ code: 'API_UNREACHABLE' });
  });

  it('that stalls times out, and its connection closes', async () => {
    const { kube, closed } = await start((_, response) => response.write('{'));
    await expect(kube.request('read', '/', { timeoutMs: 200 })).rejects.toSatisfy(isTimeout);
    await Promise.all(closed);
  });

  it('is not awaited after Ctrl-C', async () => {
    const stop = new AbortController();
    const { kube } = await start(() => stop.abort());
    await expect(kube.request('read', '/', { signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
    expect(kube.isBroken()).toBe(false);
  });

  it.each([
    ['GET', 504, 11],
    ['POST', 429, 11],
    ['POST', 504, 1],
    ['GET', 302, 1],
  ] as const)('to %s with status %i and Retry-After leads to %i requests', async (method, status, count) => {
    const { kube, requests } = await start((_, response) =>
      response.writeHead(status, { 'retry-after': '0', location: '/' }).end(),
    );
    await expect(kube.request('ask', '/', { method })).rejects.toMatchObject({ code: 'KUBE_FAILED', data: { status } });
    expect(requests).toHaveLength(count);
  });
});

describe('a kubeconfig', () => {
  it.each(['direct', 'http', 'socks5'] as const)('has its path, token and server name respected: %s', async (way) => {
    const { server, connect, requests } = await start();
    const proxy = way === 'direct' ? undefined : await startProxy(way, server);
    const target = { server: `${server.replace('127.0.0.1', 'localhost')}/k8s/c-1/`, proxy: proxy?.url, token: 't' };
    for (const serverName of [undefined, '127.0.0.1']) {
      const kube = await connect({ ...target, serverName });
      await kube.get('Node', NODE);
      await kube.delete('delete', 'Node', NODE, { gracePeriodSeconds: 0 });
      expect(await execInPod(ctx, kube, CONTAINER, ['true'], { onOutput: () => {} })).toMatchObject({ exitCode: 3 });
    }
    expect(requests.map(({ url, headers }) => [url, headers.authorization])).toEqual(
      Array(4).fill(['/k8s/c-1/api/v1/nodes/a', 'Bearer t']),
    );
    if (proxy) expect(proxy.targets).toEqual(Array(6).fill(expect.stringContaining('localhost')));
    for (const wrong of [{ serverName: 'other' }, { serverName: '127.0.0.2' }, { ca: undefined }]) {
      const kube = await connect({ ...target, ...wrong });
      // A second request could resume the TLS session.
      for (const _ of [1, 2]) await expect(kube.get('Node', NODE)).rejects.toThrow('certificate');
    }
  });

  it('with an IPv6 server gives a proxy the address in brackets', async () => {
    const { server, connect } = await start();
    const { url, targets } = await startProxy('http', server);
    const kube = await connect({ server: server.replace('127.0.0.1', '[::1]'), proxy: url });
    await kube.get('Node', NODE);
    await execInPod(ctx, kube, CONTAINER, ['true'], { onOutput: () => {} });
    expect(targets).toEqual(Array(2).fill(expect.stringContaining('CONNECT [::1]:')));
  });

  it('gets a token and a certificate from its plugin', async () => {
    const { connect } = await start(({ headers, socket }, response) =>
      response.end(JSON.stringify([headers.authorization, (socket as TLSSocket).getPeerCertificate().subject.CN])),
    );
    const status = { token: 't', clientCertificateData: cert, clientKeyData: key };
    const exec = {
      command: 'printenv',
      args: ['OUTPUT'],
      env: [{ name: 'OUTPUT', value: JSON.stringify({ status }) }],
    };
    const kube = await connect({
      cert: undefined,
      key: undefined,
      plugin: { exec, apply: async () => {}, forget: () => {} },
    });
    expect(await kube.request('read', '/')).toEqual(['Bearer t', 'someone']);
  });

  it('runs its plugin again only after the server has refused the token', async () => {
    let refused = '';
    const { connect } = await start(({ headers: { authorization } }, response) =>
      response.writeHead(authorization === refused ? 401 : 200).end(JSON.stringify([authorization])),
    );
    const exec = { command: 'sh', args: ['-c', `printf '{"status": {"token": "%s"}}' $$`] };
    const kube = await connect({ plugin: { exec, apply: async () => {}, forget: () => {} } });
    const [first = ''] = await kube.request<string[]>('read', '/');
    expect(await kube.request('read', '/')).toEqual([first]);
    refused = first;
    expect(await kube.request('read', '/')).toEqual([expect.not.stringMatching(`^${first}$`)]);
  });

  it.each(['', 'users: [{ token: hunter2', 'clusters: [{}]'])('that is damaged is not quoted: %s', (text) => {
    expect(() => targetOf(text)).toThrow(/^cannot use the kubeconfig on the control plane: (?!.*hunter2)/s);
  });
});
