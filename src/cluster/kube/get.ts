// GET requests whose JSON stays as the server sent it. The library's typed clients copy and rename every field.
import http from 'node:http';
import https from 'node:https';
import { isIP } from 'node:net';
import { buffer } from 'node:stream/consumers';
import tls from 'node:tls';
import { gunzipSync } from 'node:zlib';
import type { Context } from '../../core/context.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { scaledTimeout } from '../../core/scaled-timeout.ts';
import { parseJson } from '../../core/text.ts';
import type { KubeClient } from './client.ts';

export interface JsonResponse<T> {
  readonly body: T;
  /** When the server's certificate expires. Absent without TLS, and in a resumed TLS session. */
  readonly notAfter?: string;
}

/** The API server's own limit for a request. */
const TIMEOUT_MS = 60_000;
const HEADERS = { accept: 'application/json', 'accept-encoding': 'gzip', 'user-agent': 'quorate' };

/** A URL's host without port and brackets. */
export function bareHost(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '');
}

/** `path` includes the query. Redirects are not followed. Throws the errors of KubeClient.request. */
export function getJson<T>(
  ctx: Context,
  kube: KubeClient,
  what: string,
  path: string,
  timeoutMs: number = TIMEOUT_MS,
): Promise<JsonResponse<T>> {
  return kube.request(what, async () => {
    const options = await optionsOf(kube);
    const limit = scaledTimeout(timeoutMs);
    try {
      const signal = AbortSignal.any([ctx.signal, limit.signal]);
      return await read<T>(await send({ ...options, path: `${options.path}${path}`, signal }, signal));
    } catch (error) {
      if (limit.signal.aborted) throw limit.signal.reason;
      // A name with several addresses has an error for each, and no message.
      throw error instanceof AggregateError ? error.errors[0] : error;
    } finally {
      limit.end();
    }
  });
}

const optionsOf = memoizeByObject(async ({ config }: KubeClient): Promise<https.RequestOptions> => {
  const { server = '', proxyUrl = '', tlsServerName } = config.getCurrentCluster() ?? {};
  const url = new URL(server);
  const name = tlsServerName ?? bareHost(url);
  const options: https.RequestOptions = { headers: { ...HEADERS, host: url.host } };
  await config.applyToHTTPSOptions(options);
  // TLS sends only DNS names, but tls-server-name may be an address.
  const servername = isIP(name) === 0 ? name : '';
  Object.assign((options.agent as https.Agent).options, { servername });
  return {
    ...options,
    protocol: url.protocol,
    // The library's agent copies the host into CONNECT, where an IPv6 address needs its brackets.
    host: proxyUrl.startsWith('http') ? url.hostname : bareHost(url),
    port: url.port || undefined,
    // Gateways such as Rancher's serve each cluster below a path.
    path: url.pathname.replace(/\/$/, ''),
    servername,
    checkServerIdentity: (_host, certificate) => tls.checkServerIdentity(name, certificate),
  };
});

function send(options: https.RequestOptions, signal: AbortSignal): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    // A request that waits for a proxy has no socket yet, and reports no abort.
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    (options.protocol === 'https:' ? https : http).get(options, resolve).on('error', reject);
  });
}

async function read<T>(response: http.IncomingMessage): Promise<JsonResponse<T>> {
  const { statusCode: code, headers, socket } = response;
  const validTo = socket instanceof tls.TLSSocket ? socket.getPeerCertificate()?.valid_to : undefined;
  const bytes = await buffer(response);
  const text = (headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes).toString();
  if (code !== 200) throw Object.assign(new Error(`HTTP ${code}`), { code, headers, body: text || undefined });
  const body = parseJson(text);
  if (typeof body !== 'object' || body === null) throw new Error('the response is not from a Kubernetes API');
  return { body: body as T, ...(validTo ? { notAfter: new Date(validTo).toISOString() } : {}) };
}
