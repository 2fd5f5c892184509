// HTTP exchanges with one API server: TLS, proxies, and the reuse of connections.

import http from 'node:http';
import https from 'node:https';
import { isIP, type Socket } from 'node:net';
import tls from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { bareHost } from '../../core/network/host-port.ts';
import { clientContext, trustedCas, trusting } from '../../core/network/tls.ts';
import { withOwnSignal } from '../../core/processes/own-signal.ts';
import { probeSignals } from '../../core/time/probe-limit.ts';
import { scaled, scaledTimeout } from '../../core/time/time-factor.ts';

/** Whom a client trusts, and who it is. Certificates and keys are PEM. */
export interface Credentials {
  readonly ca?: string;
  readonly isInsecure?: boolean;
  readonly cert?: string;
  readonly key?: string;
  readonly token?: string;
  readonly username?: string;
  readonly password?: string;
  readonly impersonate?: string;
  /** A credential plugin: its entry in the kubeconfig, and what adds its token or certificate to a request. */
  readonly plugin?: { readonly exec: unknown; apply(options: https.RequestOptions): Promise<void> };
}

export interface ApiTarget extends Credentials {
  /** A URL. Gateways such as Rancher's serve each cluster below a path. */
  readonly server: string;
  /** The name or address to look for in the server's certificate. Default: the host. */
  readonly serverName?: string;
  /** An http, https or socks5 URL. */
  readonly proxy?: string;
}

export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

export interface ApiRequest {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly query?: Query;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The request may be sent twice. Default: only GET. */
  readonly isIdempotent?: boolean;
  /** For the whole response, before scaling. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface ApiResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly text: string;
}

export interface Transport {
  /** Returns a complete response of any status, or throws the connection's error. Redirects are not followed. */
  send(path: string, request?: ApiRequest): Promise<ApiResponse>;
  /** The URL and options with which a WebSocket gets a new connection. */
  upgrade(path: string): Promise<readonly [string, https.RequestOptions]>;
  /** When the server's certificate expires. Undefined before the first response, and without TLS. */
  notAfter(): string | undefined;
}

/**
 * Must exceed the 10 s that an API server needs, per resource kind, to notice a dead external etcd member and fail over
 * (keepaliveTimeout in apiserver's storagebackend/factory/etcd3.go).
 */
const TIMEOUT_MS = 15_000;
/** Only requests that follow each other at once share a connection, so none is left over from before a failover. */
const IDLE_MS = { new: 0, reused: 100, kept: 2_000 } as const;
const HEADERS = { accept: 'application/json', 'accept-encoding': 'gzip', 'user-agent': 'quorate' };

/** A load balancer closes the connections of a server that it takes for down. The next one goes to another server. */
const ATTEMPTS = 3;

/** The connection was closed before a response. */
class ConnectionReset extends Error {
  /** During the TLS handshake, so no server has seen the request. */
  readonly isUnsent: boolean;

  constructor(message: string, isUnsent: boolean) {
    super(message);
    this.isUnsent = isUnsent;
  }
}

export function isIdempotent(request: ApiRequest): boolean {
  return request.isIdempotent ?? (request.method ?? 'GET') === 'GET';
}

/** `new`: one connection and one attempt each. `kept`: for one look at the cluster. None keeps the process alive. */
export async function createTransport(
  target: ApiTarget,
  connections: keyof typeof IDLE_MS = 'reused',
): Promise<Transport> {
  const agent = await agentFor(target, connections !== 'new');
  agent.on('free', (socket: Socket) => socket.setTimeout(scaled(IDLE_MS[connections])));
  const closeIdle = (): void => {
    for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
  };
  let validTo: string | undefined;
  const onSocket = (socket: Socket): void => {
    if (socket instanceof tls.TLSSocket) validTo ??= socket.getPeerCertificate()?.valid_to;
  };
  return {
    send: async (path, request = {}) => {
      const options = { ...(await optionsFor(target, path, request)), agent };
      const limit = scaledTimeout(request.timeoutMs ?? TIMEOUT_MS);
      const signals = [...(request.signal ? [request.signal] : []), limit.signal, ...probeSignals()];
      const attempt = (number: number): Promise<ApiResponse> => {
        // After a reset nobody knows whether a write arrived, so it never risks a stale connection.
        if (number > 1 || !isIdempotent(request)) closeIdle();
        const response = withOwnSignal(signals, (signal) => exchange(options, request.body, signal, onSocket));
        return response.catch((error: unknown) => {
          const isSafe = error instanceof ConnectionReset && (error.isUnsent || isIdempotent(request));
          return isSafe && connections !== 'new' && number < ATTEMPTS ? attempt(number + 1) : Promise.reject(error);
        });
      };
      try {
        return await attempt(1);
      } finally {
        limit.end();
      }
    },
    upgrade: async (path) => {
      const options = { ...(await optionsFor(target, path, {})), agent };
      closeIdle();
      return [`${new URL(target.server).origin}${options.path}`, options];
    },
    notAfter: () => validTo && new Date(validTo).toISOString(),
  };
}

async function agentFor(target: ApiTarget, keepAlive: boolean): Promise<http.Agent> {
  const { proxy } = target;
  const isTls = target.server.startsWith('https:');
  const options = { keepAlive, ...(isTls && tlsOptions(target)) };
  if (!proxy) return isTls ? new https.Agent(options) : new http.Agent(options);
  const { HttpProxyAgent, HttpsProxyAgent, SocksProxyAgent } = await import('./proxy-agents.ts');
  // With kubectl, a SOCKS proxy resolves the server's name.
  if (proxy.startsWith('socks')) return new SocksProxyAgent(proxy.replace(/^socks5:/, 'socks5h:'), options);
  // hpagent copies the host into CONNECT, where an IPv6 address needs its brackets.
  const host = new URL(target.server).hostname;
  // kubectl verifies an HTTPS proxy with the CA of the kubeconfig.
  const proxyRequestOptions: object = proxy.startsWith('https:')
    ? { secureContext: clientContext({ ca: `${target.ca ?? ''}\n${trustedCas(process.env)}` }) }
    : {};
  return new (isTls ? HttpsProxyAgent : HttpProxyAgent)({ ...options, proxy, proxyRequestOptions, host });
}

function tlsOptions({ server, serverName, ca, cert, key, isInsecure, plugin }: ApiTarget): https.AgentOptions {
  const name = serverName || bareHost(new URL(server));
  return {
    // A shared context parses the certificates once, but a plugin may return another one for each request.
    ...(plugin && !cert ? trusting(ca) : { secureContext: clientContext({ ca, cert, key }) }),
    ...(isInsecure && { rejectUnauthorized: false }),
    // TLS sends only DNS names, but tls-server-name may be an address.
    servername: isIP(name) === 0 ? name : '',
    checkServerIdentity: (_host, certificate) => tls.checkServerIdentity(name, certificate),
  };
}

async function optionsFor(target: ApiTarget, path: string, request: ApiRequest): Promise<https.RequestOptions> {
  const { token, username, password = '', impersonate } = target;
  const url = new URL(target.server);
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(request.query ?? {}))
    if (value !== undefined) query.set(name, String(value));
  const options: https.RequestOptions = {
    method: request.method,
    protocol: url.protocol,
    host: bareHost(url),
    port: url.port || (url.protocol === 'https:' ? 443 : 80),
    path: `${url.pathname.replace(/\/$/, '')}${path}${query.size > 0 ? `?${query}` : ''}`,
    auth: username ? `${username}:${password}` : undefined,
    headers: {
      ...HEADERS,
      host: url.host,
      ...(token && { authorization: `Bearer ${token}` }),
      ...(impersonate && { 'impersonate-user': impersonate }),
      ...(request.body !== undefined && { 'content-type': 'application/json' }),
      ...request.headers,
    },
  };
  await target.plugin?.apply(options);
  return options;
}

async function exchange(
  options: https.RequestOptions,
  body: unknown,
  signal: AbortSignal,
  onSocket: (socket: Socket) => void,
): Promise<ApiResponse> {
  signal.throwIfAborted();
  const payload = body === undefined ? undefined : JSON.stringify(body);
  const request = (options.protocol === 'https:' ? https : http).request(options);
  // Node.js gives the body of a DELETE no length.
  if (payload !== undefined) request.setHeader('content-length', Buffer.byteLength(payload));
  const chunks: Buffer[] = [];
  let abort = (): void => {};
  let isInHandshake = false;
  request.on('socket', (socket) => {
    // Only a socket that is still connecting is sure to report the end of its handshake.
    isInHandshake = socket instanceof tls.TLSSocket && socket.connecting;
    if (isInHandshake)
      socket.once('secureConnect', () => {
        isInHandshake = false;
      });
  });
  try {
    const { statusCode: status = 0, headers } = await new Promise<http.IncomingMessage>((resolve, reject) => {
      // A request that waits for a proxy has no socket yet, and would not report the abort itself.
      abort = () => reject(signal.reason);
      signal.addEventListener('abort', abort);
      request.on('error', (error) => reject(connectionError(error, isInHandshake)));
      request.on('response', (response) => {
        onSocket(response.socket);
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', () => reject(new Error('the connection closed before the response was complete')));
        response.on('end', () => resolve(response));
      });
      request.end(payload);
    });
    const bytes = Buffer.concat(chunks);
    const isPacked = headers['content-encoding'] === 'gzip' && bytes.length > 0;
    return { status, headers, text: (isPacked ? gunzipSync(bytes) : bytes).toString() };
  } catch (error) {
    request.destroy();
    throw error;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

function connectionError(error: NodeJS.ErrnoException, isUnsent: boolean): Error {
  if (error.code === 'ECONNRESET' || error.code === 'EPIPE') return new ConnectionReset(error.message, isUnsent);
  // A name with several addresses has an error for each, and no message.
  return error instanceof AggregateError ? error.errors[0] : error;
}
