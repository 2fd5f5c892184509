// One GET request, directly or through the proxy of the environment. Not with undici: when a connection breaks, it
// drops bytes that had arrived, and a resumed download needs them.

import http, { type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import tls from 'node:tls';
import { hostPort } from '../../core/network/host-port.ts';
import { proxyAuthorization, proxyFor } from '../../core/network/proxy.ts';
import { clientContext, trustedCas } from '../../core/network/tls.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { type HostResolver, hostResolver, ResolverTimeout } from './resolve.ts';

/** TCP retransmits a lost SYN after 1 s, but by default Node gives up on every address except the last after 250 ms. */
const DEADLINES_MS = { address: 2_500, connect: 5_000, response: 20_000, idle: 30_000 } as const;

export interface HttpEnvironment {
  readonly env: NodeJS.ProcessEnv;
  readonly resolve: HostResolver;
  /** Additional CA certificates as PEM, keyed by the host[:port] whose certificate they sign. */
  readonly caBundles: ReadonlyMap<string, string>;
}

/** Resolves when the response headers arrive. Attempt n waits n times as long to connect. Throws RequestError. */
type Get = (url: URL, headers: OutgoingHttpHeaders, signal: AbortSignal, attempt: number) => Promise<IncomingMessage>;

/**
 * What a failure means for the next attempt: unreachable (no address or route), unconnected (packets may be lost, or
 * the server starting), broken (the connection was lost), or final (it would fail again).
 */
type Fault = 'unreachable' | 'unconnected' | 'broken' | 'final';

export class RequestError extends Error {
  readonly fault: Fault;

  constructor(message: string, fault: Fault) {
    super(message);
    this.fault = fault;
  }
}

/** Requests of one run. Each name is resolved once, CAs are read once, and connections are used again. */
export function createHttpGetter({
  env = process.env,
  resolve = hostResolver(),
  caBundles = new Map(),
}: Partial<HttpEnvironment> = {}): Get {
  const contexts = new Map<string, tls.SecureContext>();
  const secureContext = ({ host }: URL) => {
    const own = caBundles.get(host) ?? '';
    const context = contexts.get(own) ?? clientContext({ ca: `${trustedCas(env)}\n${own}` });
    contexts.set(own, context);
    return context;
  };

  const agents = { http: new http.Agent({ keepAlive: true }), https: new https.Agent({ keepAlive: true }) };

  const connectionTo = async (to: URL, attempt: number) => {
    const { protocol, hostname } = to;
    const addresses = await resolve(hostname).catch((error: Error) => {
      throw new RequestError(error.message, error instanceof ResolverTimeout ? 'unconnected' : 'unreachable');
    });
    const lookup: http.RequestOptions['lookup'] = (_host, options, done) =>
      options.all ? done(null, [...addresses]) : done(null, addresses[0]?.address ?? '', addresses[0]?.family);
    const transport =
      protocol === 'https:' ? { agent: agents.https, secureContext: secureContext(to) } : { agent: agents.http };
    return { lookup, autoSelectFamilyAttemptTimeout: scaled(DEADLINES_MS.address * attempt), ...transport };
  };

  return async (url, headers, signal, attempt) => {
    const proxy = proxyFor(url, env);
    if (proxy === undefined) {
      return answerTo(start(url, { ...(await connectionTo(url, attempt)), headers, signal }), url.hostname, attempt);
    }
    const via = { ...(await connectionTo(proxy, attempt)), agent: false, signal };
    const place = `${url.hostname} through the proxy ${proxy.host}`;
    // Without the password of the proxy, which would become a header.
    const origin = new URL(proxy.origin);
    const authorization = proxyAuthorization(proxy);
    const credentials = authorization === undefined ? {} : { 'proxy-authorization': authorization };
    if (url.protocol === 'http:') {
      const path = `http://${url.host}${url.pathname}${url.search}`;
      return answerTo(
        start(origin, { ...via, path, headers: { ...headers, host: url.host, ...credentials } }),
        place,
        attempt,
      );
    }
    const target = hostPort(url.hostname, url.port || 443);
    const tunnelled = { ...via, method: 'CONNECT', path: target, headers: { host: target, ...credentials } };
    const socket = await tunnel(start(origin, tunnelled), place, attempt);
    const createConnection = () => tls.connect({ socket, servername: url.hostname, secureContext: secureContext(url) });
    // Without an agent, Node takes port 80 for the default and writes it into the Host header.
    return answerTo(start(url, { headers, signal, createConnection, defaultPort: 443 }), place, attempt, true);
  };
}

/** A CONNECT tunnel through the proxy (RFC 9110, 9.3.6). */
async function tunnel(request: ClientRequest, place: string, attempt: number): Promise<Socket> {
  const connected = new Promise<Socket>((resolve) => request.once('connect', (_response, socket) => resolve(socket)));
  const { statusCode = 0, statusMessage } = await answerTo(request, place, attempt);
  const socket = await connected;
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new RequestError(`${place}: ${statusCode} ${statusMessage}`, isTransient(statusCode) ? 'broken' : 'final');
}

function start(url: URL, options: https.RequestOptions): ClientRequest {
  return (url.protocol === 'https:' ? https : http).request(url, options).end();
}

function answerTo(request: ClientRequest, place: string, attempt: number, isOpen = false): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    let isConnected = false;
    const connectMs = scaled(DEADLINES_MS.connect * attempt);
    const timers = [
      setTimeout(() => request.destroy(new Error('no response')), connectMs + scaled(DEADLINES_MS.response)),
      setTimeout(() => isConnected || request.destroy(new Error('no connection')), connectMs),
    ];
    const end = () => timers.forEach(clearTimeout);
    request.once('socket', (socket) => {
      isConnected = request.reusedSocket || isOpen;
      if (isConnected) return;
      socket.once('connect', () => {
        isConnected = true;
      });
    });
    request.setTimeout(scaled(DEADLINES_MS.idle), () => request.destroy(new Error('the connection stalled')));
    for (const event of ['response', 'connect'])
      request.once(event, (answer: IncomingMessage) => {
        end();
        resolve(answer);
      });
    // `on`, not `once`: the connection can also break while the response is read.
    request.on('error', (error: NodeJS.ErrnoException) => {
      end();
      reject(new RequestError(`${place}: ${error.code ?? error.message}`, faultOf(error, isConnected)));
    });
  });
}

function faultOf(error: NodeJS.ErrnoException, isConnected: boolean): Fault {
  // A name with several addresses has an error for each.
  const errors: readonly NodeJS.ErrnoException[] = error instanceof AggregateError ? error.errors : [error];
  // quorate's own timeouts have no error code; certificate errors do.
  const has = (...codes: readonly string[]): boolean => errors.some(({ code }) => !code || codes.includes(code));
  if (!isConnected) return has('ETIMEDOUT', 'ECONNREFUSED', 'ECONNRESET') ? 'unconnected' : 'unreachable';
  return has('ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH') ? 'broken' : 'final';
}

/** Statuses that are worth another attempt; curl's --retry has the same list. */
export function isTransient(status: number): boolean {
  return [408, 429, 500, 502, 503, 504].includes(status);
}
