// Probes the API like a client: through the endpoint, on one connection. Falls back to each API server.

import type tls from 'node:tls';
import { apiRouteTo } from '../../../cluster/kube/api-route.ts';
import { readOperatorKubeconfig } from '../../../cluster/kube/connect.ts';
import type { Address } from '../../../cluster/kube/connects.ts';
import { apiIdentity } from '../../../cluster/kube/credentials.ts';
import { COMPONENT_LEASES } from '../../../cluster/kube/elections.ts';
import { caOf } from '../../../cluster/kube/operator-kubeconfig.ts';
import type { ApiProbe } from '../../../cluster/kube/probe.ts';
import type { Context } from '../../../core/context.ts';
import { hostPort } from '../../../core/network/host-port.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { type Dial, dialTls } from '../../../drills/probes/http1.ts';
import { type PingTimeouts, sharedConnectionClient } from '../../../drills/probes/http2.ts';
import { type Client, type HttpRequest, notSent, type Reply } from '../../../drills/probes/operation.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { apiServerPortOf } from '../../../spec/owners.ts';
import {
  type LeaseSample,
  leaseRequest,
  NODES_REQUEST,
  type NodeSample,
  parseLease,
  parseNodes,
} from './api-answers.ts';

/** Request timeout, milliseconds. */
const DEADLINE_MS = 2_000;
/** A connection to a powered-off machine hangs. It is closed after 2 s, so the next request fails over. */
const pings = (): PingTimeouts => ({ idleMs: 500, pongMs: scaled(1_500) });

/** The latest API responses. */
export interface ApiSample {
  /** Absent before the first request. */
  readonly endpoint?: ApiProbe;
  /** How long the last linearizable read through the endpoint took, milliseconds; null: no answer. */
  readonly latencyMs: number | null;
  readonly leases: Readonly<Record<string, LeaseSample>>;
  /** Absent until first read. */
  readonly nodes?: readonly NodeSample[];
  /** When any API server last answered, milliseconds since the epoch; 0: never. */
  readonly answeredAtMs: number;
}

/** Polls the API. */
export interface ApiWatch {
  /** The newest responses. */
  latest(): ApiSample;
  /** Reads one Lease per call, in rotation. Never throws. */
  askLease(): Promise<void>;
  /** All nodes, from the cache of an API server. Never throws. */
  askNodes(): Promise<void>;
  /** Reads the credentials again, because they expire. Never throws. */
  renew(): Promise<void>;
  close(): void;
}

/** Watches the API of a cluster. No request is sent before `renew`. */
export function watchApi(ctx: Context, fleet: Fleet): ApiWatch {
  const { endpoint } = fleet.spec;
  const clients = new Map<string, Client>();
  let identity: ReturnType<typeof apiIdentity> | undefined;
  let ca = '';
  let current: ApiSample = { latencyMs: null, leases: {}, answeredAtMs: 0 };
  let turn = 0;
  const drop = () => {
    for (const client of clients.values()) client.close();
    clients.clear();
  };
  const ask = (host: string, port: number, question: HttpRequest): Promise<Reply> => {
    if (identity === undefined) return Promise.resolve(notSent('no credentials yet'));
    const dial = dialApi(ctx, fleet, { host, port }, ca, identity);
    const client = clients.get(host) ?? sharedConnectionClient(`https://${hostPort(host, port)}`, dial, pings());
    clients.set(host, client);
    return client.ask(question, scaled(DEADLINE_MS));
  };
  /** The first API server that answers, beginning with the endpoint. */
  const askAnybody = async (question: HttpRequest): Promise<string | undefined> => {
    const places = fleet.controlPlanes.map(({ address }) => ({ host: address, port: apiServerPortOf(fleet.spec) }));
    const isServed = current.endpoint?.ready === true;
    for (const { host, port } of isServed ? [endpoint] : places) {
      const body = bodyOf(await ask(host, port, question));
      if (body !== undefined) return body;
    }
    return undefined;
  };
  return {
    latest: () => current,
    askLease: async () => {
      if (identity === undefined) return;
      const name = COMPONENT_LEASES[turn++ % COMPONENT_LEASES.length] ?? COMPONENT_LEASES[0];
      const start = performance.now();
      const reply = await ask(endpoint.host, endpoint.port, leaseRequest(name, false));
      const own = bodyOf(reply);
      current = {
        ...current,
        endpoint: own === undefined ? { ready: false, detail: problemOf(reply) } : { ready: true },
        latencyMs: own === undefined ? null : performance.now() - start,
      };
      const body = own ?? (await askAnybody(leaseRequest(name, true)));
      const lease = body === undefined ? undefined : parseLease(body);
      if (lease !== undefined)
        current = { ...current, answeredAtMs: Date.now(), leases: { ...current.leases, [name]: lease } };
    },
    askNodes: async () => {
      if (identity === undefined) return;
      const body = await askAnybody(NODES_REQUEST);
      const nodes = body === undefined ? undefined : parseNodes(body);
      if (nodes !== undefined) current = { ...current, answeredAtMs: Date.now(), nodes };
    },
    renew: async () => {
      const kubeconfig = await readOperatorKubeconfig(ctx, fleet).catch(() => undefined);
      if (kubeconfig === undefined) return;
      drop();
      identity = apiIdentity(kubeconfig);
      ca = caOf(kubeconfig);
    },
    close: drop,
  };
}

function dialApi(ctx: Context, fleet: Fleet, address: Address, ca: string, secureContext: tls.SecureContext): Dial {
  return async (deadlineMs) =>
    dialTls({ ...(await apiRouteTo(ctx, fleet, address, ca)), secureContext, alpn: ['h2'] })(deadlineMs);
}

/** Only for a valid response. */
function bodyOf(reply: Reply): string | undefined {
  return reply.kind === 'answer' && reply.status === 200 ? reply.body : undefined;
}

function problemOf(reply: Reply): string {
  return reply.kind === 'none' ? reply.error : `HTTP ${reply.status}`;
}
