import type { RequestListener } from 'node:http';
import { afterEach, describe, expect, it } from 'vitest';
import { type NetworkOptions, readText, releaseNetwork } from '../../../../src/artifacts/download/http.ts';
import { type DnsConfig, hostResolver } from '../../../../src/artifacts/download/resolve.ts';
import {
  type Place,
  startNameServer,
  startProxy,
  startServer,
  startTlsServer,
} from '../../../helpers/artifacts/downloads.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { recordingContext, useSandbox } from '../support/sandbox.ts';

skipPauses();

const places: Place[] = [];
const kept = <T extends Place>(place: T): T => {
  places.push(place);
  return place;
};
afterEach(async () => {
  for (const place of places.splice(0)) await place.close();
});

/** Answers with these statuses, one a request, and then with 200. */
async function serving(...answers: (number | 'cut' | Record<string, string>)[]) {
  const asked: string[] = [];
  const listener: RequestListener = (request, response) => {
    asked.push(request.url ?? '');
    const answer = answers.shift() ?? 200;
    if (answer === 'cut') return request.socket.destroy();
    if (typeof answer === 'number') return response.writeHead(answer).end('fine');
    return response.writeHead(429, answer).end();
  };
  const { port } = kept(await startServer(listener));
  return { url: `http://127.0.0.1:${port}`, asked };
}

/** Everything on loopback, and no long pauses. */
const network = (options: NetworkOptions = {}) => releaseNetwork({ env: {}, pausesMs: [5, 5, 5], ...options });

describe('a failing download server', () => {
  it.each([429, 500, 502, 503, 504, 'cut'] as const)('is asked again after %s', async (answer) => {
    const { url, asked } = await serving(answer);
    const waits: string[] = [];
    const onWait = (reason: string) => waits.push(reason);
    expect(await readText(recordingContext().ctx, network(), `${url}/file`, { onWait })).toBe('fine');
    expect(asked).toHaveLength(2);
    expect(waits).toEqual([
      expect.stringMatching(/^127\.0\.0\.1:?.* (returned HTTP \d+|ECONNRESET); trying again in /),
    ]);
  });

  it('is not asked again for what it does not have', async () => {
    const { url, asked } = await serving(404);
    await expect(readText(recordingContext().ctx, network(), `${url}/file`)).rejects.toThrow(
      `${url}/file returned HTTP 404`,
    );
    expect(asked).toHaveLength(1);
  });

  it('gets the time that it asks for, unless that is too long', async () => {
    const { ctx } = recordingContext();
    const soon = await serving({ 'retry-after': '1' });
    const start = Date.now();
    expect(await readText(ctx, network(), soon.url)).toBe('fine');
    expect(Date.now() - start).toBeGreaterThanOrEqual(990);
    const date = await serving({ 'retry-after': new Date(Date.now() + 3_600_000).toUTCString() });
    await expect(readText(ctx, network(), date.url)).rejects.toThrow('returned HTTP 429');
    expect(date.asked).toHaveLength(1);
  });

  it('causes the retry pauses only once if it keeps failing, not for each file', async () => {
    const { ctx } = recordingContext();
    const { url, asked } = await serving(...Array(10).fill(503));
    const shared = network();
    for (const file of ['a', 'b']) await expect(readText(ctx, shared, `${url}/${file}`)).rejects.toThrow('503');
    expect(asked).toEqual(['/a', '/a', '/a', '/a', '/b']);
  });

  it('does not delay an aborted run', async () => {
    const { ctx, abort } = recordingContext();
    const { url } = await serving(503);
    const onWait = () => abort();
    await expect(readText(ctx, network({ pausesMs: [60_000] }), url, { onWait })).rejects.toThrow(
      expect.objectContaining({ code: 'ABORTED' }),
    );
  });
});

describe('a proxy', () => {
  const sandbox = useSandbox();

  it('reaches an https server that DNS cannot resolve, using its CA and the credentials', async () => {
    const server = kept(await startTlsServer(['dl.test'], sandbox.dir, (_request, response) => response.end('fine')));
    const proxy = kept(await startProxy(server));
    const env = {
      HTTPS_PROXY: `http://me:p%40ss@127.0.0.1:${proxy.port}`,
      SSL_CERT_FILE: server.caFile,
    };
    expect(await readText(recordingContext().ctx, network({ env }), 'https://dl.test/file')).toBe('fine');
    expect(proxy.asked).toEqual(['CONNECT dl.test:443']);
    expect(proxy.credentials).toEqual([`Basic ${Buffer.from('me:p@ss').toString('base64')}`]);
  });

  it('does not change the Host header, which signed URLs of object stores cover', async () => {
    const server = kept(
      await startTlsServer(['dl.test'], sandbox.dir, ({ headers }, response) => response.end(headers.host)),
    );
    const proxy = kept(await startProxy(server));
    const env = { HTTPS_PROXY: `http://127.0.0.1:${proxy.port}`, SSL_CERT_FILE: server.caFile };
    expect(await readText(recordingContext().ctx, network({ env }), 'https://dl.test/file')).toBe('dl.test');
  });

  it('passes on plain http without a tunnel', async () => {
    const server = kept(await startServer((request, response) => response.end(request.url)));
    const proxy = kept(await startProxy(server));
    const env = { http_proxy: `127.0.0.1:${proxy.port}` };
    expect(await readText(recordingContext().ctx, network({ env }), 'http://mirror.test/file')).toBe('/file');
    expect(proxy.asked).toEqual(['GET http://mirror.test/file']);
  });

  it('is named without its password if it refuses, and is retried if it is busy', async () => {
    const server = kept(await startTlsServer(['dl.test'], sandbox.dir, (_request, response) => response.end('fine')));
    const answers = [407, 503];
    const proxy = kept(await startProxy(server, { answer: () => answers.shift() }));
    const env = { HTTPS_PROXY: `http://me:hunter2@127.0.0.1:${proxy.port}`, SSL_CERT_FILE: server.caFile };
    const { ctx } = recordingContext();
    await expect(readText(ctx, network({ env }), 'https://dl.test/file')).rejects.toThrow(
      expect.objectContaining({ message: `dl.test through the proxy 127.0.0.1:${proxy.port}: 407 No` }),
    );
    expect(await readText(ctx, network({ env }), 'https://dl.test/file')).toBe('fine');
    expect(proxy.asked).toHaveLength(3);
  });

  it('does not make an untrusted certificate trusted', async () => {
    const server = kept(await startTlsServer(['dl.test'], sandbox.dir, (_request, response) => response.end('fine')));
    const proxy = kept(await startProxy(server));
    const env = { HTTPS_PROXY: `http://127.0.0.1:${proxy.port}` };
    await expect(readText(recordingContext().ctx, network({ env }), 'https://dl.test/file')).rejects.toThrow(
      /^dl\.test through the proxy .*CERT|ISSUER|SIGN/,
    );
    expect(proxy.asked).toHaveLength(1);
  });
});

describe('names', () => {
  /** A host whose own resolver is of no help. */
  const names = (...servers: Place[]): DnsConfig => ({
    hosts: async () => '127.0.0.1 localhost\n127.0.0.9 mirror.test mirror # ours\n',
    servers: servers.map(({ port }) => `127.0.0.1:${port}`),
    responseTimeoutMs: 60_000,
    lookup: () => Promise.reject(Object.assign(new Error('getaddrinfo'), { code: 'ENOTFOUND' })),
  });

  it('are resolved while the first DNS server is down', async () => {
    const resolve = hostResolver(names(kept(await startNameServer(true)), kept(await startNameServer())));
    const { url } = await serving();
    const named = url.replace('127.0.0.1', 'dl.test');
    expect(await readText(recordingContext().ctx, network({ resolve }), named)).toBe('fine');
  });

  it('fall back to the system resolver if no DNS server knows them', async () => {
    await expect(hostResolver(names())('dl.test')).rejects.toThrow('dl.test cannot be resolved (ENOTFOUND)');
    const resolve = hostResolver({ ...names(), lookup: async () => [{ address: '127.0.0.7', family: 4 }] });
    expect(await resolve('proxy')).toEqual([{ address: '127.0.0.7', family: 4 }]);
  });

  it('are not looked up any more once every DNS server has timed out', async () => {
    const dead = kept(await startNameServer(true));
    const asked: string[] = [];
    const lookup = async (host: string) => {
      asked.push(host);
      return [];
    };
    const resolve = hostResolver({ ...names(dead), responseTimeoutMs: 100, lookup });
    await expect(resolve('dl.test')).rejects.toThrow('dl.test cannot be resolved (no answer from a DNS server)');
    await dead.close();
    places.splice(places.indexOf(dead), 1);
    await expect(resolve('ghcr.test')).rejects.toThrow('ghcr.test cannot be resolved (no answer from a DNS server)');
    expect(asked).toEqual([]);
  });

  it('are taken from /etc/hosts, and not needed for addresses', async () => {
    const resolve = hostResolver(names());
    expect(await resolve('mirror')).toEqual([{ address: '127.0.0.9', family: 4 }]);
    expect(await resolve('[::1]')).toEqual([{ address: '::1', family: 6 }]);
  });
});
