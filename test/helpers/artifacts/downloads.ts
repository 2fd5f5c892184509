// The network of a download on loopback: servers, a proxy that counts, name servers that answer or stay silent.
import { createSocket } from 'node:dgram';
import { writeFileSync } from 'node:fs';
import http, { type RequestListener, type Server } from 'node:http';
import https from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { createCa, loadCa } from '../../../src/pki/certificate.ts';

/** Something that listens, and how it ends. */
export interface Place {
  readonly port: number;
  close(): Promise<void>;
}

async function listen(server: Server, port = 0): Promise<Place> {
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** An HTTP server. */
export function startServer(listener: RequestListener): Promise<Place> {
  return listen(http.createServer(listener));
}

/** An HTTPS server with these names, and the file of the authority that signed for it. */
export async function startTlsServer(
  names: readonly string[],
  dir: string,
  listener: RequestListener,
  port = 0,
): Promise<Place & { readonly caFile: string }> {
  const ca = await createCa('test authority', Date.now());
  const issue = await loadCa(ca);
  const request = { commonName: 'test', organizations: [], sans: names, usages: ['server'] } as const;
  const { certificate, privateKey } = await issue(request, Date.now());
  const caFile = join(dir, 'authority.pem');
  writeFileSync(caFile, ca.certificate);
  return {
    ...(await listen(https.createServer({ cert: certificate, key: privateKey }, listener), port)),
    caFile,
  };
}

/** A proxy that takes every name to a port of this host. */
export interface Proxy extends Place {
  /** What it was asked for: `CONNECT dl.k8s.io:443`, `GET http://…`. */
  readonly asked: readonly string[];
  /** The credentials that came with it. */
  readonly credentials: readonly (string | undefined)[];
}

/** How a proxy behaves. */
export interface ProxyOptions {
  readonly port?: number;
  /** Refuses a connection with the status that it returns. Hears what was asked for. */
  readonly answer?: (asked: string) => number | undefined;
}

/** Starts a proxy that takes everything to one place. */
export async function startProxy(target: Place, { port, answer }: ProxyOptions = {}): Promise<Proxy> {
  const asked: string[] = [];
  const credentials: (string | undefined)[] = [];
  const server = http.createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    credentials.push(request.headers['proxy-authorization']);
    const { pathname } = new URL(request.url ?? '');
    http.get({ port: target.port, host: '127.0.0.1', path: pathname }, (inner) => inner.pipe(response));
  });
  server.on('connect', (request, socket: Socket) => {
    asked.push(`CONNECT ${request.url}`);
    credentials.push(request.headers['proxy-authorization']);
    const status = answer?.(`CONNECT ${request.url}`);
    socket.on('error', () => {});
    if (status !== undefined) {
      socket.end(`HTTP/1.1 ${status} No\r\n\r\n`);
      return;
    }
    const inner = connect(target.port, '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      inner.pipe(socket).pipe(inner);
    });
    inner.on('error', () => {});
    inner.on('close', () => socket.destroy());
    socket.on('close', () => inner.destroy());
  });
  return { ...(await listen(server, port)), asked, credentials };
}

/** A DNS server that says 127.0.0.1 and ::1 for every name. It can ignore all queries, or some. */
export async function startNameServer(
  ignores: boolean | ((type: 'A' | 'AAAA') => boolean) = false,
  address = '127.0.0.1',
  port = 0,
): Promise<Place> {
  const socket = createSocket('udp4');
  socket.on('message', (query, client) => {
    const end = query.indexOf(0, 12) + 5;
    const type = query.readUInt16BE(end - 4) === 1 ? 'A' : 'AAAA';
    if (typeof ignores === 'boolean' ? ignores : ignores(type)) return;
    socket.send(answerTo(query.subarray(0, end), type), client.port, client.address);
  });
  await new Promise<void>((resolve) => socket.bind(port, address, resolve));
  return { port: socket.address().port, close: () => new Promise((resolve) => socket.close(() => resolve())) };
}

/** RFC 1035, 4.1: the question again, and one address. */
function answerTo(query: Buffer, type: 'A' | 'AAAA'): Buffer {
  const start = Buffer.from(query);
  start.writeUInt16BE(0x8180, 2);
  start.writeUInt16BE(1, 6);
  start.writeUInt32BE(0, 8);
  const address = type === 'A' ? [127, 0, 0, 1] : [...Array<number>(15).fill(0), 1];
  const record = [0xc0, 12, 0, type === 'A' ? 1 : 28, 0, 1, 0, 0, 0, 60, 0, address.length, ...address];
  return Buffer.concat([start, Buffer.from(record)]);
}
