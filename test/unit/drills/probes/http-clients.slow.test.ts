import net, { type AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { connectionPerRequestClient, dialTls, keepAliveClient } from '../../../../src/drills/probes/http1.ts';
import type { Client, HttpRequest } from '../../../../src/drills/probes/operation.ts';
import { classifyOutcome, type Operation } from '../../../../src/drills/probes/operation.ts';
import { DEADLINE_MS, eventually } from '../../../helpers/eventually.ts';
import { answer, type Behaviour, startTlsServer, type TlsServer } from './tls-server.ts';

const HOST = '127.0.0.1';
/** For questions that get no answer, milliseconds. */
const SHORT_MS = 50;
const PATCH: HttpRequest = { method: 'PATCH', path: '/x', body: '{}', contentType: 'application/json' };
const WRITE: Operation = { name: 'write', key: 'r1', value: 'v1', question: PATCH, read: () => ({ revision: 7 }) };
const READ: Operation = {
  name: 'read',
  key: 'r1',
  question: { method: 'GET', path: '/x' },
  read: (body) => ({ value: body }),
};

const ends: (() => unknown)[] = [];
afterEach(async () => {
  vi.useRealTimers();
  for (const end of ends.splice(0)) await end();
});

async function serve(behave: Behaviour, address = HOST): Promise<TlsServer> {
  const server = await startTlsServer(behave, address);
  ends.push(server.close);
  return server;
}

function clientOf(server: Pick<TlsServer, 'port' | 'secureContext'>, make: typeof connectionPerRequestClient): Client {
  const client = make(dialTls({ host: HOST, port: server.port, secureContext: server.secureContext }), HOST);
  ends.push(client.close);
  return client;
}

async function outcome(operation: Operation, client: Client, deadlineMs = DEADLINE_MS) {
  return classifyOutcome(operation, await client.ask(operation.question, deadlineMs));
}

/** Accepts connections and does `then` with them, below TLS. */
async function rawServer(then: (socket: net.Socket) => void): Promise<number> {
  const server = net.createServer((socket) => {
    socket.on('error', () => {});
    then(socket);
  });
  const sockets = new Set<net.Socket>();
  server.on('connection', (socket) => sockets.add(socket));
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  ends.push(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

describe.each([
  ['new', connectionPerRequestClient],
  ['reused', keepAliveClient],
] as const)('how an operation on a %s connection ends', (_name, make) => {
  it.each([
    [200, 'ok', 'ok'],
    [401, 'fail', 'fail'],
    [403, 'fail', 'fail'],
    [404, 'fail', 'fail'],
    [409, 'fail', 'fail'],
    [429, 'fail', 'fail'],
    [408, 'info', 'fail'],
    [302, 'info', 'fail'],
    [500, 'info', 'fail'],
    [503, 'info', 'fail'],
    [504, 'info', 'fail'],
  ])('HTTP %d: a write is %s, a read %s', async (status, write, read) => {
    const client = clientOf(await serve((socket) => socket.write(answer(status))), make);
    expect((await outcome(WRITE, client)).type).toBe(write);
    expect((await outcome(READ, client)).type).toBe(read);
  });

  it('records the content of a response', async () => {
    const client = clientOf(await serve((socket) => socket.write(answer(200, 'the value'))), make);
    expect(await outcome(READ, client)).toEqual({ type: 'ok', value: 'the value' });
    expect(await outcome(WRITE, client)).toEqual({ type: 'ok', revision: 7 });
  });

  it('a port where nothing listens: it certainly did not happen', async () => {
    const server = await startTlsServer(() => {});
    await server.close();
    expect(await outcome(WRITE, clientOf(server, make))).toEqual({ type: 'fail', error: 'connect ECONNREFUSED' });
  });

  it('no handshake in time, or one that breaks: it certainly did not happen', async () => {
    const { secureContext } = await serve(() => {});
    const hanging = clientOf({ port: await rawServer(() => {}), secureContext }, make);
    expect(await outcome(WRITE, hanging, SHORT_MS)).toEqual({ type: 'fail', error: 'no connection in time' });
    const breaking = clientOf({ port: await rawServer((socket) => socket.resetAndDestroy()), secureContext }, make);
    expect(await outcome(WRITE, breaking)).toMatchObject({
      type: 'fail',
      error: expect.stringContaining('ECONNRESET'),
    });
  });

  it('a certificate for another address: it certainly did not happen', async () => {
    const client = clientOf(await serve((socket) => socket.write(answer(200)), '127.0.0.2'), make);
    expect(await outcome(WRITE, client)).toEqual({ type: 'fail', error: `the certificate is not valid for ${HOST}` });
  });

  it('a certificate from another CA: it certainly did not happen', async () => {
    const server = await serve((socket) => socket.write(answer(200)));
    const { secureContext } = await serve(() => {});
    expect((await outcome(WRITE, clientOf({ port: server.port, secureContext }, make))).type).toBe('fail');
  });

  it('no response within the deadline: the result is unclear', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    // Only once the server has the question does the deadline pass.
    const client = clientOf(await serve(() => void vi.advanceTimersByTime(300)), make);
    expect(await outcome(WRITE, client, 300)).toEqual({ type: 'info', error: 'no answer in time' });
    expect((await outcome(READ, client, 300)).type).toBe('fail');
  });

  it.each([
    [
      'reset in the middle',
      (socket: net.Socket) => socket.write('HTTP/1.1 200 OK\r\ncontent-le', () => socket.destroy()),
    ],
    ['ended in the middle', (socket: net.Socket) => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\n{}')],
    ['ended before it', (socket: net.Socket) => socket.end()],
    ['no HTTP', (socket: net.Socket) => socket.write('what?\r\n\r\n')],
  ])('a response that is %s: the result is unclear', async (_what, behave) => {
    const client = clientOf(await serve(behave), make);
    expect((await outcome(WRITE, client)).type).toBe('info');
    expect((await outcome(READ, client)).type).toBe('fail');
  });

  it('an invalid response body: the result is unclear', async () => {
    const client = clientOf(await serve((socket) => socket.write(answer(200, 'no JSON'))), make);
    const read = (body: string) => JSON.parse(body);
    expect((await outcome({ ...WRITE, read }, client)).type).toBe('info');
  });

  it('answers in pieces, in chunks and after an interim answer are read whole', async () => {
    const pieces = [
      'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Enc',
      'oding: chunked\r\n\r\n3\r\nab',
      'c\r\n2\r\nde\r\n0\r\n\r\n',
    ];
    const client = clientOf(
      await serve((socket) => {
        for (const [index, piece] of pieces.entries()) setTimeout(() => socket.write(piece), 10 * index);
      }),
      make,
    );
    expect(await outcome(READ, client)).toEqual({ type: 'ok', value: 'abcde' });
  });
});

describe('connections', () => {
  it('are opened for each request, or reused', async () => {
    const server = await serve((socket, _question, count) => socket.write(answer(200, String(count))));
    const fresh = clientOf(server, connectionPerRequestClient);
    for (let count = 0; count < 3; count += 1) expect((await outcome(READ, fresh)).value).toBe('1');
    expect(server.connections()).toBe(3);
    const kept = clientOf(server, keepAliveClient);
    for (const count of ['1', '2', '3']) expect((await outcome(READ, kept)).value).toBe(count);
    expect(server.connections()).toBe(4);
  });

  it('are reopened after a timeout, and after the server closes them', async () => {
    let isUnresponsive = false;
    const server = await serve((socket) => {
      if (!isUnresponsive) socket.write(answer(200, 'kept', 'connection: close\r\n'));
    });
    const client = clientOf(server, keepAliveClient);
    for (let count = 1; count < 3; count += 1) {
      expect((await outcome(READ, client)).type).toBe('ok');
      expect(server.connections()).toBe(count);
    }
    isUnresponsive = true;
    expect((await outcome(READ, client, SHORT_MS)).type).toBe('fail');
    isUnresponsive = false;
    expect((await outcome(READ, client)).type).toBe('ok');
  });

  it('do not wait for each other', async () => {
    const held: (() => void)[] = [];
    const server = await serve((socket, question) => {
      const reply = () => void socket.write(answer(200));
      if (question.includes('slow')) held.push(reply);
      else reply();
    });
    const client = clientOf(server, keepAliveClient);
    const slow = client.ask({ method: 'GET', path: '/slow' }, DEADLINE_MS);
    expect((await client.ask({ method: 'GET', path: '/quick' }, DEADLINE_MS)).kind).toBe('answer');
    await eventually(() => expect(held).toHaveLength(1));
    held[0]?.();
    expect((await slow).kind).toBe('answer');
  });
});
