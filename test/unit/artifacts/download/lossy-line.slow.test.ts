import { once } from 'node:events';
import { connect } from 'node:net';
import { Worker } from 'node:worker_threads';
import { afterEach, expect, it } from 'vitest';
import { readText, releaseNetwork } from '../../../../src/artifacts/download/http.ts';
import { InterruptedError } from '../../../../src/artifacts/download/interrupted.ts';
import { type HostResolver, hostResolver, ResolverTimeout } from '../../../../src/artifacts/download/resolve.ts';
import { type Place, startNameServer, startServer } from '../../../helpers/artifacts/downloads.ts';
import { recordingContext } from '../support/sandbox.ts';

const { ctx } = recordingContext();
const places: Place[] = [];
const kept = (place: Place): Place => {
  places.push(place);
  return place;
};
afterEach(async () => {
  for (const place of places.splice(0)) await place.close();
});

const LOOPBACK = [{ address: '127.0.0.1', family: 4 }];
const network = (resolve?: HostResolver) => releaseNetwork({ env: {}, pausesMs: [1, 1, 1], resolve });

/** Accepts nothing until it is woken. With its queue full, the kernel drops the first packet of a connection. */
const SLEEPING_SERVER = `
const { parentPort, workerData } = require('node:worker_threads');
const server = require('node:http').createServer((_request, response) => response.end('fine'));
server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
  parentPort.postMessage(server.address().port);
  Atomics.wait(workerData, 0, 0);
});`;

it('a lost first packet does not fail a name whose other address is of no use', async () => {
  const alarm = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(SLEEPING_SERVER, { eval: true, workerData: alarm });
  const [port] = (await once(worker, 'message')) as [number];
  const queued = [1, 2].map(() => connect(port, '127.0.0.1').on('error', () => {}));
  await Promise.all(queued.map((socket) => once(socket, 'connect')));
  const resolve: HostResolver = async () => {
    setTimeout(() => Atomics.notify(alarm, 0, Atomics.store(alarm, 0, 1)), 400);
    return [...LOOPBACK, { address: '::1', family: 6 }];
  };
  try {
    // Without a second attempt.
    const line = releaseNetwork({ env: {}, pausesMs: [], resolve });
    expect(await readText(ctx, line, `http://dl.test:${port}/`)).toBe('fine');
  } finally {
    await worker.terminate();
  }
});

it('requests share a connection', async () => {
  const { port } = kept(await startServer((request, response) => response.end(String(request.socket.remotePort))));
  const line = network();
  const first = await readText(ctx, line, `http://127.0.0.1:${port}/a`);
  expect(await readText(ctx, line, `http://127.0.0.1:${port}/b`)).toBe(first);
});

it('a host that has responded is retried, and never taken for unreachable', async () => {
  const { port } = kept(await startServer((_request, response) => response.end('fine')));
  let failures = 0;
  const line = network(async () => (failures-- > 0 ? Promise.reject(new Error('no route')) : LOOPBACK));
  const read = () => readText(ctx, line, `http://dl.test:${port}/`);
  await read();
  failures = 3;
  expect(await read()).toBe('fine');
  failures = 4;
  await expect(read()).rejects.toBeInstanceOf(InterruptedError);
  expect(await read()).toBe('fine');
});

it.each([
  ['does not resolve', new Error('ENOTFOUND'), 1],
  ['times out', new ResolverTimeout('EAI_AGAIN'), 2],
])('a host that never responded and %s is given up for the whole run', async (_what, error, attempts) => {
  let lookups = 0;
  const line = network(() => {
    lookups++;
    return Promise.reject(error);
  });
  for (const file of ['a', 'b'])
    await expect(readText(ctx, line, `http://dl.test/${file}`)).rejects.not.toBeInstanceOf(InterruptedError);
  expect(lookups).toBe(attempts);
});

async function resolverThatLoses(isLost: (type: 'A' | 'AAAA') => boolean): Promise<HostResolver> {
  const { port } = kept(await startNameServer(isLost));
  return hostResolver({
    hosts: async () => '',
    servers: [`127.0.0.1:${port}`],
    responseTimeoutMs: 200,
    lookup: async () => [{ address: '127.0.0.7', family: 4 }],
  });
}

it('a lost query for IPv4 leaves no name with IPv6 alone', async () => {
  const resolve = await resolverThatLoses((type) => type === 'A');
  expect(await resolve('dl.test')).toEqual([{ address: '127.0.0.7', family: 4 }]);
});

it('a DNS server that has responded is asked again after lost queries', async () => {
  let isLost = false;
  const resolve = await resolverThatLoses(() => isLost);
  await resolve('first.test');
  isLost = true;
  await expect(resolve('dl.test')).rejects.toBeInstanceOf(ResolverTimeout);
  isLost = false;
  expect(await resolve('dl.test')).toContainEqual(LOOPBACK[0]);
});
