// Wraps @kubernetes/client-node. Adds a timeout, the run's abort signal and quorate's error codes to every request.
import https from 'node:https';
import tls from 'node:tls';
import type { KubeConfig, KubernetesObject, KubernetesObjectApi } from '@kubernetes/client-node';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/host-port.ts';
import { scaledTimeout } from '../../core/scaled-timeout.ts';
import { Semaphore } from '../../core/semaphore.ts';
import { abortError, sleep } from '../../core/wait.ts';
import type { KubeObject } from '../../node/object.ts';
import type { ApiRoute } from './api-route.ts';

type Library = typeof import('./library.ts');
type Configuration = ReturnType<Library['createConfiguration']>;

/** quorate's name in managedFields, so that server-side apply knows whose fields are whose. */
export const FIELD_MANAGER = 'quorate';
/**
 * Must exceed the 10 s that an API server needs, per resource kind, to notice a dead external etcd member and fail over
 * (keepaliveTimeout in apiserver's storagebackend/factory/etcd3.go).
 */
const REQUEST_TIMEOUT_MS = 15_000;
/**
 * Over SSH each connection is a session, and sshd allows ten at once. A limit on the HTTP agent would hand a
 * connection on before node-fetch has finished with it.
 */
const FEW_CONNECTIONS = 4;

/** A connection to one API server address, with one identity. */
export interface KubeClient {
  /** https://host:port it talks to. */
  readonly server: string;
  readonly library: Library;
  readonly config: KubeConfig;
  /** Makes a typed client: `kube.api(library.CoreV1Api)`. */
  api<T>(type: new (configuration: Configuration) => T): T;
  readonly objects: KubernetesObjectApi;
  /** True once a request got no answer: connect again, perhaps to another server. */
  isBroken(): boolean;
  /** Runs a request, described as `what` in errors. Throws KUBE_FAILED, API_UNREACHABLE or ABORTED. */
  request<T>(what: string, work: () => Promise<T>): Promise<T>;
}

/** Creates a client from kubeconfig text, overriding its server with `server`. `way`: the route to that server. */
export async function createKubeClient(
  ctx: Context,
  kubeconfig: string,
  server: string,
  way?: ApiRoute,
): Promise<KubeClient> {
  // Loaded on demand: it is most of the bundle, and half of the commands never need it.
  const library = await import('./library.ts');
  const config = new library.KubeConfig();
  config.loadFromString(kubeconfig);
  const cluster = config.getCurrentCluster();
  if (!cluster) throw new QuorateError('KUBE_FAILED', 'the kubeconfig on the control plane names no current cluster');
  const isOverSsh = way?.servername !== undefined;
  const reached = isOverSsh
    ? { server: `https://${hostPort(way.host, way.port)}`, tlsServerName: way.servername }
    : { server };
  config.clusters = config.clusters.map((entry) => (entry.name === cluster.name ? { ...entry, ...reached } : entry));
  let agent: https.Agent | undefined;
  const configuration = library.createConfiguration({
    baseServer: new library.ServerConfiguration(reached.server, {}),
    authMethods: { default: config },
    promiseMiddleware: [
      {
        pre: async (request) => {
          agent ??= withIdentity(request.getAgent() as https.Agent);
          request.setAgent(agent);
          request.setSignal(AbortSignal.any([ctx.signal, scaledTimeout(REQUEST_TIMEOUT_MS).signal]));
          return request;
        },
        post: async (response) => response,
      },
    ],
  });
  const requests = new Semaphore(isOverSsh ? FEW_CONNECTIONS : Number.POSITIVE_INFINITY);
  let isBroken = false;
  return {
    server,
    library,
    config,
    api: (type) => new type(configuration),
    objects: new library.KubernetesObjectApi(configuration),
    isBroken: () => isBroken,
    request: async (what, work) => {
      try {
        return await requests.use({}, () => request(ctx, server, what, work));
      } catch (error) {
        isBroken ||= hasCode(error, 'API_UNREACHABLE');
        throw error;
      }
    },
  };
}

/** A shared agent parses the certificates once. It reuses no connection: node-fetch then fails on Debian 13's Node.js. */
function withIdentity(agent: https.Agent): https.Agent {
  if (agent instanceof https.Agent) agent.options.secureContext = tls.createSecureContext(agent.options);
  return agent;
}

/** The client for a burst of small requests. All at once, each would need a connection and a TLS handshake. */
export function overFewConnections(kube: KubeClient): KubeClient {
  const requests = new Semaphore(FEW_CONNECTIONS);
  let failure: unknown;
  const request: KubeClient['request'] = async (what, work) => {
    // The queued requests would time out one after another.
    if (failure !== undefined) throw failure;
    try {
      return await kube.request(what, work);
    } catch (error) {
      if (hasCode(error, 'API_UNREACHABLE')) failure = error;
      throw error;
    }
  };
  return { ...kube, request: (what, work) => requests.use({}, () => request(what, work)) };
}

/** As often as client-go (k8s.io/client-go rest/request.go, maxRetries). */
const RETRIES = 10;
/** Cap on Retry-After. Longer waits are up to the caller. */
const LONGEST_PAUSE_MS = 30_000;

/** Retries `work` while the server sends Retry-After, as it does while filling its caches or when overloaded. */
async function whenAsked<T>(ctx: Context, work: () => Promise<T>): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      const pauseMs = retryAfterMs(error);
      if (pauseMs === undefined || attempt >= RETRIES) throw error;
      await sleep(Math.min(pauseMs, LONGEST_PAUSE_MS), ctx);
    }
  }
}

/** The Retry-After delay; undefined if there is none. API servers send it in seconds (RFC 9110, 10.2.3). */
function retryAfterMs(error: unknown): number | undefined {
  const status = httpStatus(error);
  if (status !== 429 && (status === undefined || status < 500)) return undefined;
  const seconds = Number((error as { headers?: Readonly<Record<string, string>> }).headers?.['retry-after']);
  return Number.isFinite(seconds) ? Math.max(0, seconds) * 1000 : undefined;
}

async function request<T>(ctx: Context, server: string, what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await whenAsked(ctx, work);
  } catch (error) {
    if (ctx.signal.aborted) throw abortError(ctx.signal);
    const status = httpStatus(error);
    if (status === undefined) {
      throw new QuorateError('API_UNREACHABLE', `${what}: ${server} did not answer: ${messageOf(error)}`, {
        cause: error,
      });
    }
    const reason = ctx.redactor.redact(apiMessage(error));
    const next = statusOf(error)?.metadata?.continue;
    throw new QuorateError('KUBE_FAILED', `${what}: ${reason}`, {
      data: { status, reason, ...(next ? { continue: next } : {}) },
    });
  }
}

/** The HTTP status of an API exception; undefined for a failure of the connection itself. */
export function httpStatus(error: unknown): number | undefined {
  if (error instanceof QuorateError) return typeof error.data.status === 'number' ? error.data.status : undefined;
  const code = (error as { code?: unknown } | null)?.code;
  return typeof code === 'number' ? code : undefined;
}

/** The parts of a Status object that quorate reads (k8s.io/apimachinery, meta/v1 Status). */
interface ApiStatus {
  readonly message?: string;
  /** For an expired list: the token that continues from a newer snapshot. */
  readonly metadata?: { readonly continue?: string };
  readonly details?: { readonly causes?: readonly { readonly message?: string }[] };
}

/** The Status object in the response; undefined where there is none. */
export function statusOf(error: unknown): ApiStatus | undefined {
  const { body } = (error ?? {}) as { body?: unknown };
  return (typeof body === 'string' ? tryParse(body) : (body ?? undefined)) as ApiStatus | undefined;
}

/** The message of the Status object, without the headers that the library's own message carries. */
function apiMessage(error: unknown): string {
  const message = statusOf(error)?.message;
  return typeof message === 'string' ? message : `HTTP ${httpStatus(error)}`;
}

function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return { message: text.slice(0, 300) };
  }
}

/** Creates or updates an object by server-side apply, forcing conflicts. Throws the errors of KubeClient.request. */
export async function applyObject(kube: KubeClient, object: KubeObject): Promise<void> {
  const name = `${object.kind} ${object.metadata.namespace ?? ''}/${object.metadata.name}`;
  const strategy = kube.library.PatchStrategy.ServerSideApply;
  await kube.request(`apply ${name}`, () =>
    kube.objects.patch(object as KubernetesObject, undefined, undefined, FIELD_MANAGER, true, strategy),
  );
}
