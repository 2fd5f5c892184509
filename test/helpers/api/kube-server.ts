// A small API server over HTTP, so that tests drive the real Kubernetes client.
import { createServer, type IncomingHttpHeaders, type RequestListener, type Server } from 'node:http';
import { createSecureServer } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { createKubeClient, type KubeClient } from '../../../src/cluster/kube/client.ts';
import type { ApiResponse, ApiRequest as Sent, Transport } from '../../../src/cluster/kube/transport.ts';
import type { Context } from '../../../src/core/context.ts';
import { type Program, serveExec } from './exec-server.ts';

export interface ApiRequest {
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** In lower case. */
  readonly headers: IncomingHttpHeaders;
  readonly body: unknown;
}

/** What the server answers; undefined is a 404. */
export type ApiAnswer =
  { readonly status?: number; readonly body: unknown; readonly headers?: Readonly<Record<string, string>> } | undefined;

/** The server closes the connection without a response. Not for directTransport. */
export const HANG_UP: ApiAnswer = { body: undefined };

export interface FakeApi {
  readonly kube: KubeClient;
  /** Everything it was asked, in order. */
  readonly requests: readonly ApiRequest[];
  close(): Promise<void>;
}

/** Serves `answer` and returns a client of it. `program`: what runs in containers. */
export async function startApi(
  ctx: Context,
  answer: (request: ApiRequest) => ApiAnswer,
  program?: Program,
): Promise<FakeApi> {
  const requests: ApiRequest[] = [];
  const server = createServer(listener(answer, requests));
  if (program !== undefined) serveExec(server, program);
  const close = await listen(server, '127.0.0.1', 0);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { kube: await createKubeClient(ctx, { server: url }), requests, close };
}

/** Where an API server listens over TLS, and what it presents, PEM. */
export interface TlsPlace {
  readonly host: string;
  readonly port: number;
  readonly cert: string;
  readonly key: string;
}

/**
 * Serves `answer` over TLS, by HTTP/2 and 1.1 as a real one; returns what ends it. It asks nobody for a certificate.
 */
export async function startTlsApi(
  { host, port, cert, key }: TlsPlace,
  answer: (request: ApiRequest) => ApiAnswer,
): Promise<() => Promise<void>> {
  const sockets = new Set<Socket>();
  const server = createSecureServer({ cert, key, allowHTTP1: true }, listener(answer, []) as never);
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
  });
  const closeAllConnections = () => {
    for (const socket of sockets) socket.destroy();
  };
  return listen(Object.assign(server, { closeAllConnections }) as unknown as Server, host, port);
}

function listener(answer: (request: ApiRequest) => ApiAnswer, requests: ApiRequest[]): RequestListener {
  return async (incoming, response) => {
    const chunks: Buffer[] = [];
    for await (const chunk of incoming) chunks.push(chunk as Buffer);
    const text = Buffer.concat(chunks).toString();
    const { pathname, searchParams } = new URL(incoming.url ?? '/', 'http://localhost');
    const method = incoming.method ?? '';
    const body = text === '' ? undefined : JSON.parse(text);
    const request = { method, path: pathname, query: searchParams, headers: incoming.headers, body };
    requests.push(request);
    const given = answer(request);
    if (given === HANG_UP) {
      incoming.socket.destroy();
      return;
    }
    const { status, headers, text: answered } = responseOf(given);
    response.writeHead(status, headers).end(answered);
  };
}

/** A client's request, as the server gets it. */
export function requestOf(url: string, { method = 'GET', query = {}, headers = {}, body }: Sent = {}): ApiRequest {
  const [path = '', search] = url.split('?');
  const parameters = new URLSearchParams(search);
  for (const [name, value] of Object.entries(query)) if (value !== undefined) parameters.set(name, String(value));
  return { method, path, query: parameters, headers, body };
}

export function responseOf(given: ApiAnswer): ApiResponse {
  const { status = 200, body, headers = {} } = given ?? { status: 404, body: { kind: 'Status', message: 'not found' } };
  const isText = typeof body === 'string';
  const type = isText ? 'text/plain' : 'application/json';
  return { status, headers: { 'content-type': type, ...headers }, text: isText ? body : JSON.stringify(body) };
}

/** Answers without a connection, for tests in which thousands of TLS handshakes would prove nothing. */
export function directTransport(answer: (request: ApiRequest) => ApiAnswer): Transport {
  return {
    send: async (url, sent) => responseOf(answer(requestOf(url, sent))),
    upgrade: () => Promise.reject(new Error('a direct transport has no WebSocket')),
    notAfter: () => undefined,
  };
}

async function listen(server: Server, host: string, port: number): Promise<() => Promise<void>> {
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host, resolve);
  });
  return () =>
    new Promise((resolve) => {
      server.closeAllConnections();
      server.close(() => resolve());
    });
}
