// The client of the Kubernetes API. Adds the run's abort signal, Retry-After and quorate's error codes to a transport.

import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { Semaphore } from '../../core/semaphore.ts';
import { isSharing } from '../../core/sharing.ts';
import { parseJson } from '../../core/text.ts';
import { abortError, sleep } from '../../core/time/wait.ts';
import { type ApiRoute, routedTarget } from './api-route.ts';
import type { V1Status } from './api-types.ts';
import { type Api, type ResourceCalls, resourceCalls } from './resources.ts';
import {
  type ApiRequest,
  type ApiResponse,
  type ApiTarget,
  createTransport,
  FEW_CONNECTIONS,
  isIdempotent,
  type Transport,
} from './transport.ts';

/** The API server's own limit for a request. Admission webhooks may take half of it. */
const SERVER_TIMEOUT_MS = 60_000;
/** They share a slow link or a busy server, and each has its timeout. */
const MULTIPLEXED_REQUESTS = 16;
/** As often as client-go (k8s.io/client-go rest/request.go, maxRetries). */
const RETRIES = 10;
/** Cap on Retry-After. Longer waits are up to the caller. */
const LONGEST_PAUSE_MS = 30_000;

interface Connection {
  /** The URL that it talks to. */
  readonly server: string;
  /** The CA bundle that it trusts, as PEM. */
  readonly ca: string;
  /** Where it connects: over SSH, to a port of this host. */
  readonly target: ApiTarget;
  readonly notAfter: Transport['notAfter'];
  /** True once a request got no response: connect again, perhaps to another server. */
  isBroken(): boolean;
  /** Runs `work` when a connection is free, and gives its errors their codes. `signal` replaces that of the run. */
  use<T>(what: string, work: (transport: Transport, ctx: Context) => Promise<T>, signal?: AbortSignal): Promise<T>;
}

/**
 * One API server address, with one identity. `what` describes a request in errors. All requests throw API_UNREACHABLE,
 * ABORTED, and KUBE_FAILED for an error status.
 */
export interface KubeClient extends Connection, ResourceCalls {
  readonly request: Api;
  /** For headers, and for responses that are not JSON. */
  send(what: string, path: string, request?: ApiRequest): Promise<ApiResponse>;
  /** Ignores Retry-After, and returns an error status like any other. */
  attempt(what: string, path: string, request?: ApiRequest): Promise<ApiResponse>;
}

/** A failure that the API server reported, so the connection works. */
export class Refusal extends Error {
  readonly status: number;
  /** For an expired list: the token that continues from a newer snapshot. */
  readonly next: string | undefined;

  constructor(status: number, { message, metadata }: V1Status = {}) {
    super(typeof message === 'string' && message !== '' ? message : `HTTP ${status}`);
    this.status = status;
    this.next = metadata?.continue;
  }
}

/** Sends no request. `route`: where to connect for the target's server. */
export async function createKubeClient(ctx: Context, target: ApiTarget, route?: ApiRoute): Promise<KubeClient> {
  const { server, ca = '' } = target;
  const isOverSsh = route?.servername !== undefined;
  const reached = isOverSsh ? { ...target, ...routedTarget(route) } : target;
  const isShared = isSharing(ctx);
  const transport = await createTransport(reached, isShared ? 'kept' : 'reused');
  const connections = isOverSsh || isShared ? FEW_CONNECTIONS : Number.POSITIVE_INFINITY;
  const requests = new Semaphore(transport.isMultiplexed ? MULTIPLEXED_REQUESTS : connections);
  let isBroken = false;
  let failure: unknown;
  const use: Connection['use'] = async (what, work, signal = ctx.signal) => {
    const before = failure;
    try {
      // The queued requests of a look would time out one after another.
      return await requests.use({}, () =>
        failure === before ? work(transport, { ...ctx, signal }) : Promise.reject(failure),
      );
    } catch (error) {
      if (signal.aborted) throw abortError(signal);
      const reason = ctx.redactor.redact(messageOf(error));
      if (error instanceof Refusal) {
        const data = { status: error.status, reason, ...(error.next && { continue: error.next }) };
        throw new QuorateError('KUBE_FAILED', `${what}: ${reason}`, { data });
      }
      isBroken = true;
      if (isShared) failure = error;
      throw new QuorateError('API_UNREACHABLE', `${what}: ${server} did not answer: ${reason}`, { cause: error });
    }
  };
  return clientOf({ server, ca, target: reached, notAfter: transport.notAfter, isBroken: () => isBroken, use });
}

/** The client for a burst of small requests. All at once, each would need a connection and a TLS handshake. */
export function overFewConnections(kube: KubeClient): KubeClient {
  const requests = new Semaphore(FEW_CONNECTIONS);
  let failure: unknown;
  const use: Connection['use'] = async (what, work, signal) => {
    // The queued requests would time out one after another.
    if (failure !== undefined) throw failure;
    try {
      return await kube.use(what, work, signal);
    } catch (error) {
      if (hasCode(error, 'API_UNREACHABLE')) failure = error;
      throw error;
    }
  };
  return clientOf({ ...kube, use: (what, work, signal) => requests.use({}, () => use(what, work, signal)) });
}

/** For slow requests. `connect` is called for each one, so that a long wait survives the loss of an API server. */
export function apiOf({ signal }: Context, connect: () => Promise<KubeClient> | KubeClient): Api {
  return async (what, path, request) =>
    (await connect()).request(what, path, { timeoutMs: SERVER_TIMEOUT_MS, signal, ...request });
}

type Send = () => Promise<ApiResponse>;

function clientOf(connection: Connection): KubeClient {
  const method =
    <T>(run: (send: Send, ctx: Context, request: ApiRequest) => Promise<T>) =>
    (what: string, path: string, request: ApiRequest = {}): Promise<T> =>
      connection.use(
        what,
        (transport, ctx) => run(() => transport.send(path, { ...request, signal: ctx.signal }), ctx, request),
        request.signal,
      );
  const request = method(async (...args) => objectOf(await untilAccepted(...args))) as Api;
  return {
    ...connection,
    ...resourceCalls(request),
    request,
    send: method(untilAccepted),
    attempt: method((send) => send()),
  };
}

/** Retries while the server sends Retry-After, as it does while filling its caches or when overloaded. */
async function untilAccepted(send: Send, ctx: Context, request: ApiRequest): Promise<ApiResponse> {
  for (let attempt = 0; ; attempt++) {
    const response = await send();
    const { status, headers } = response;
    if (status < 300) return response;
    // After another server error, such as a timeout, a write may have been stored.
    const isSafe = status === 429 || status === 503 || (status >= 500 && isIdempotent(request));
    // API servers send seconds (RFC 9110, 10.2.3).
    const seconds = Number(headers['retry-after']);
    if (!isSafe || !Number.isFinite(seconds) || attempt >= RETRIES) throw new Refusal(status, statusOf(response));
    await sleep(Math.min(Math.max(0, seconds) * 1000, LONGEST_PAUSE_MS), ctx);
  }
}

function objectOf({ text }: ApiResponse): object {
  const value = parseJson(text);
  if (typeof value !== 'object' || value === null) throw new Error('the response is not from a Kubernetes API');
  return value;
}

/** The Status object of an error response. A proxy's text becomes its message. */
export function statusOf({ text }: ApiResponse): V1Status {
  return (parseJson(text) ?? { message: text.trim().slice(0, 300) }) as V1Status;
}

/** The HTTP status of a failed request; undefined for a failure of the connection itself. */
export function httpStatus(error: unknown): number | undefined {
  return error instanceof QuorateError && typeof error.data.status === 'number' ? error.data.status : undefined;
}

/** Undefined if the API has no such object or path. */
export function unlessMissing<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => (httpStatus(error) === 404 ? undefined : Promise.reject(error)));
}
