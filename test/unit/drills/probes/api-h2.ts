// A small API server over HTTP/2 without TLS, for watches.
import http2, { type IncomingHttpHeaders, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import net, { type AddressInfo } from 'node:net';
import { type Dial, dialTcp } from '../../../../src/drills/probes/http1.ts';
import { type Http2Link, http2Link } from '../../../../src/drills/probes/http2.ts';

export interface H2Api {
  readonly link: Http2Link;
  /** For clients of one's own. */
  readonly authority: string;
  readonly dial: Dial;
  /** Connections so far. */
  readonly connections: () => number;
  /** Paths with their queries, in order. */
  readonly asked: string[];
  /** Pings so far. */
  readonly pings: () => number;
  /** Cuts all connections. */
  cut(): void;
  /** Says that it goes away, and lets everybody finish. */
  leave(): void;
  /** Goes silent: connections stay, nothing is answered any more. */
  freeze(): void;
  close(): Promise<void>;
}

/** Serves `behave`, which is called with each question. */
export async function startH2Api(behave: (stream: ServerHttp2Stream, path: string) => void): Promise<H2Api> {
  const asked: string[] = [];
  const sessions = new Set<ServerHttp2Session>();
  let pings = 0;
  const server = http2.createServer();
  server.on('session', (session) => {
    sessions.add(session);
    session.on('error', () => {});
    session.on('ping', () => {
      pings += 1;
    });
    session.on('close', () => sessions.delete(session));
  });
  server.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    const path = String(headers[':path']);
    asked.push(path);
    stream.on('error', () => {});
    behave(stream, path);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const sockets: net.Socket[] = [];
  // In between stands something that can stop passing bytes on.
  const between = net.createServer((socket) => {
    const upstream = net.connect((server.address() as AddressInfo).port, '127.0.0.1');
    for (const each of [socket, upstream]) each.on('error', () => {});
    sockets.push(socket, upstream);
    socket.pipe(upstream).pipe(socket);
  });
  await new Promise<void>((resolve) => between.listen(0, '127.0.0.1', resolve));
  const { port } = between.address() as AddressInfo;
  const authority = `http://127.0.0.1:${port}`;
  const dial = dialTcp('127.0.0.1', port);
  const link = http2Link(authority, dial);
  return {
    link,
    authority,
    dial,
    connections: () => sockets.length / 2,
    leave: () => {
      for (const session of sessions) session.close();
    },
    asked,
    pings: () => pings,
    cut: () => {
      for (const session of sessions) session.destroy();
    },
    freeze: () => {
      for (const socket of sockets) socket.unpipe();
    },
    close: () =>
      new Promise((resolve) => {
        link.close();
        for (const socket of sockets) socket.destroy();
        between.close();
        server.close(() => resolve());
      }),
  };
}

/** Answers with a list of objects. */
export function sendList(stream: ServerHttp2Stream, revision: number, items: readonly object[] = []): void {
  stream.respond({ ':status': 200 });
  stream.end(JSON.stringify({ metadata: { resourceVersion: String(revision) }, items }));
}

/** Writes a line of a watch. */
export function sendEvent(stream: ServerHttp2Stream, type: string, object: object): void {
  stream.write(`${JSON.stringify({ type, object })}\n`);
}

/** A ConfigMap. */
export function configMap(name: string, revision: number, data: Record<string, string> = {}): object {
  return { metadata: { name, resourceVersion: String(revision) }, data };
}
