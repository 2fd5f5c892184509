// Requests for objects of any kind, exactly as written. The library drops and renames fields of known kinds.
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import type { Context } from '../../core/context.ts';
import { scaledTimeout } from '../../core/scaled-timeout.ts';
import { parseJson } from '../../core/text.ts';
import { httpStatus, type KubeClient } from '../kube/client.ts';

export interface ApiRequest {
  readonly method?: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** `path` includes the query. Throws the errors of KubeClient.request. */
export type Api = <T>(what: string, path: string, request?: ApiRequest) => Promise<T>;

/** The API server's own limit. Admission webhooks may take half of it. */
const TIMEOUT_MS = 60_000;

export const METADATA_ONLY: ApiRequest = {
  headers: { accept: 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json' },
};

export function mergePatch(body: unknown): ApiRequest {
  return { method: 'PATCH', body, headers: { 'content-type': 'application/merge-patch+json' } };
}

/** `connect` is called for each request, so that a long wait survives the loss of an API server. */
export function apiOf(ctx: Context, connect: () => Promise<KubeClient> | KubeClient): Api {
  return async <T>(what: string, path: string, request: ApiRequest = {}) => {
    const kube = await connect();
    return kube.request(what, async () => (await send(ctx, kube, path, request)) as T);
  };
}

async function send(ctx: Context, { config }: KubeClient, path: string, request: ApiRequest): Promise<object> {
  const { server = '', tlsServerName } = config.getCurrentCluster() ?? {};
  const payload = request.body === undefined ? '' : JSON.stringify(request.body);
  const headers = { accept: 'application/json', 'content-type': 'application/json', ...request.headers };
  const options: https.RequestOptions = { headers: { ...headers, 'content-length': Buffer.byteLength(payload) } };
  await config.applyToHTTPSOptions(options);
  const limit = scaledTimeout(TIMEOUT_MS);
  try {
    const signal = AbortSignal.any([ctx.signal, limit.signal]);
    const all = { ...options, method: request.method ?? 'GET', servername: tlsServerName, signal };
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      (server.startsWith('https:') ? https : http)
        .request(server + path, all, resolve)
        .on('error', reject)
        .end(payload);
    });
    const [{ statusCode: code = 500 }, body] = [response, await text(response)];
    if (code >= 300) throw Object.assign(new Error(`HTTP ${code}`), { code, headers: response.headers, body });
    const value = parseJson(body);
    if (typeof value !== 'object' || value === null) throw new Error('the response is not from a Kubernetes API');
    return value;
  } finally {
    limit.end();
  }
}

export async function unlessMissing<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (httpStatus(error) === 404) return undefined;
    throw error;
  }
}

/** The fields that all objects in the API have. */
export interface LiveObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly generation?: number;
    readonly creationTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly finalizers?: readonly string[];
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
  };
}

export async function listObjects<T = LiveObject>(
  api: Api,
  path: string,
  selector: string,
  request?: ApiRequest,
): Promise<readonly T[]> {
  const query = `?labelSelector=${encodeURIComponent(selector)}`;
  const what = `list ${path.slice(path.lastIndexOf('/') + 1)}`;
  return (await api<{ readonly items: readonly T[] | null }>(what, path + query, request)).items ?? [];
}
