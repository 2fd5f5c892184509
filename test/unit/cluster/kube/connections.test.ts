// node-fetch reports "Premature close" if a connection gets its next request before the last response has closed.
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { createKubeClient, overFewConnections } from '../../../../src/cluster/kube/client.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { createCa } from '../../../../src/pki/certificate.ts';

it('chunked responses of any size arrive whole, each over its own connection', async () => {
  const { certificate: cert, privateKey: key } = await createCa('kubernetes', Date.now());
  const closed: Promise<unknown>[] = [];
  const api = createServer({ cert, key, keepAliveTimeout: 0 }, ({ url = '' }, response) => {
    const size = Number(url.split('/').at(-1));
    const body = JSON.stringify({ metadata: { name: 'x'.repeat(size) } });
    if (size % 2 === 1) response.setHeader('content-encoding', 'gzip');
    response.setHeader('content-type', 'application/json').flushHeaders();
    response.end(size % 2 === 1 ? gzipSync(body) : body);
  });
  api.on('secureConnection', (socket) => closed.push(new Promise((resolve) => socket.on('close', resolve))));
  await once(api.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => api.close().closeAllConnections());
  const server = `https://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const kubeconfig = JSON.stringify({
    clusters: [{ name: 'a', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'a', user: {} }],
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    'current-context': 'a',
  });
  const kube = overFewConnections(await createKubeClient(silentContext(), kubeconfig, server));
  const sizes = Array.from({ length: 36 }, (_, i) => ([10, 20_000, 400_000][i % 3] ?? 0) + i);
  const read = (size: number) =>
    kube.request('read a node', () => kube.api(kube.library.CoreV1Api).readNode({ name: String(size) }));
  expect((await Promise.all(sizes.map(read))).map(({ metadata }) => metadata?.name?.length)).toEqual(sizes);
  expect(closed.length).toBe(sizes.length);
  await Promise.all(closed);
});
