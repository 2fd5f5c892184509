// HTTP exchanges with one API server: TLS, proxies, and the reuse of connections.

import http from 'node:http';
import https from 'node:https';
import { isIP, type Socket } from 'node:net';
import tls from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { bareHost } from '../../core/network/host-port.ts';
import {
  ConnectionReset,
  CUT_SHORT,
  connectionError,
  Http2Connection,
  type RawResponse,
} from '../../core/network/http2-connection.ts';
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
  readonly plugin?: CredentialPlugin;
}

export interface CredentialPlugin {
  /** Its entry in the kubeconfig. */
  readonly exec: unknown;
  /** Adds its token or certificate to a request. */
  apply(options: https.RequestOptions): Promise<void>;
  /** Makes the next request run the plugin again. */
  forget(): void;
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
  /** The request may be sent twice. Default: only GET and dry runs. */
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
  /** Requests in parallel need no connection of their own. */
  readonly isMultiplexed?: boolean;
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

/** Over SSH each connection is a session, and sshd allows ten at once. */
export const FEW_CONNECTIONS = 4;

export function isIdempotent(request: ApiRequest): boolean {
  return request.isIdempotent ?? ((request.method ?? 'GET') === 'GET' || request.query?.dryRun !== undefined);
}

/**
 * `new`: one connection and one attempt each. `kept`: for one look at the cluster, over HTTP/2 where possible. None
 * keeps the process alive.
 */
export async function createTransport(
  target: ApiTarget,
  connections: keyof typeof IDLE_MS = 'reused',
): Promise<Transport> {
  const url = new URL(target.server);
  const security = url.protocol === 'https:' ? tlsOptions(target) : undefined;
  const maxSockets = connections === 'kept' ? FEW_CONNECTIONS : undefined;
  const agent = await agentFor(target, { keepAlive: connections !== 'new', maxSockets, ...security });
  agent.on('free', (socket: Socket) => socket.setTimeout(scaled(IDLE_MS[connections])));
  const closeIdle = (): void => {
    for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
  };
  let validTo: string | undefined;
  const onSocket = (socket: Socket): void => {
    if (socket instanceof tls.TLSSocket) validTo ??= socket.getPeerCertificate()?.valid_to;
  };
  const isMultiplexed = connections === 'kept' && security !== undefined && !target.proxy && !target.plugin;
  const place = { ...security, host: bareHost(url), port: Number(url.port || 443) };
  const shared = isMultiplexed ? new Http2Connection(place, scaled(IDLE_MS.kept), onSocket) : undefined;
  return {
    isMultiplexed,
    send: renewing(target.plugin, async (path, request = {}) => {
      const options = { ...(await optionsFor(target, path, request)), agent };
      using limit = scaledTimeout(request.timeoutMs ?? TIMEOUT_MS);
      const signals = [...(request.signal ? [request.signal] : []), limit.signal, ...probeSignals()];
      const payload = request.body === undefined ? undefined : JSON.stringify(request.body);
      const attempt = (number: number): Promise<ApiResponse> => {
        const response = withOwnSignal(signals, async (signal) => {
          // After a reset nobody knows whether a write arrived, so it never risks a stale connection.
          const mayShare = shared !== undefined && isIdempotent(request);
          const answer = mayShare ? await shared.send(http2Headers(options), payload, signal) : undefined;
          if (answer === undefined && (number > 1 || !isIdempotent(request))) closeIdle();
          return decoded(answer ?? (await exchange(options, payload, signal, onSocket)));
        });
        return response.catch((error: unknown) => {
          const isSafe = error instanceof ConnectionReset && (error.isUnsent || isIdempotent(request));
          return isSafe && connections !== 'new' && number < ATTEMPTS ? attempt(number + 1) : Promise.reject(error);
        });
      };
      return await attempt(1);
    }),
    upgrade: async (path) => {
      const options = { ...(await optionsFor(target, path, {})), agent };
      closeIdle();
      return [`${new URL(target.server).origin}${options.path}`, options];
    },
    notAfter: () => validTo && new Date(validTo).toISOString(),
  };
}

/** A credential without an expiry time is kept until the server refuses it. A refused request had no effect. */
function renewing(plugin: CredentialPlugin | undefined, send: Transport['send']): Transport['send'] {
  if (plugin === undefined) return send;
  return async (path, request) => {
    const response = await send(path, request);
    if (response.status !== 401) return response;
    plugin.forget();
    return send(path, request);
  };
}

async function agentFor(target: ApiTarget, options: https.AgentOptions): Promise<http.Agent> {
  const { proxy } = target;
  const isTls = target.server.startsWith('https:');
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

function http2Headers({ method = 'GET', path, auth, headers }: https.RequestOptions): http.OutgoingHttpHeaders {
  const { host, ...others } = headers as http.OutgoingHttpHeaders;
  const basic = auth && { authorization: `Basic ${Buffer.from(auth).toString('base64')}` };
  return { ':method': method, ':authority': host, ':path': path ?? '/', ...basic, ...others };
}

function decoded({ status, headers, body }: RawResponse): ApiResponse {
  const isPacked = headers['content-encoding'] === 'gzip' && body.length > 0;
  return { status, headers, text: (isPacked ? gunzipSync(body) : body).toString() };
}

/** Over HTTP/1.1. */
async function exchange(
  options: https.RequestOptions,
  payload: string | undefined,
  signal: AbortSignal,
  onSocket: (socket: Socket) => void,
): Promise<RawResponse> {
  signal.throwIfAborted();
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
        response.on('error', () => reject(new Error(CUT_SHORT)));
        response.on('end', () => resolve(response));
      });
      request.end(payload);
    });
    return { status, headers, body: Buffer.concat(chunks) };
  } catch (error) {
    request.destroy();
    throw error;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}
