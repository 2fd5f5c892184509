import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ApiRoute, apiRouteTo, routedTarget } from './api-route.ts';
import type { Address } from './connects.ts';
import { targetOf } from './credentials.ts';
import { readOperatorKubeconfig } from './operator-kubeconfig.ts';
import type { ApiTarget, Transport } from './transport.ts';
import { createTransport } from './transport.ts';

/** Whether an API server says that it can serve: /readyz answered with 200. */
export interface ApiProbe {
  readonly ready: boolean;
  /** The server accepts requests, but is still running post-start hooks, such as creating the default roles. */
  readonly starting?: true;
  /** Why not: the failed checks, the HTTP status or the connection's error. */
  readonly detail?: string;
  /** Of a response other than 200. */
  readonly status?: number;
  readonly failedChecks?: readonly string[];
  readonly timedOut?: true;
}

const NO_ANSWER = 'no answer';

/** For a wait on one machine: `its API server is not ready: etcd`. */
export function whyNotReady({ detail = NO_ANSWER, failedChecks }: Omit<ApiProbe, 'ready'>): string {
  return `its API server is not ready: ${failedChecks?.join(', ') ?? detail}`;
}

/** True for an API server that is not ready only because it is about to stop. It still serves. */
export function isShuttingDown(probe: ApiProbe): boolean {
  return probe.failedChecks?.join() === 'shutdown';
}

/** Twice HAProxy's own check time-out leaves room for a busy machine; longer would hold up `status`. */
const PROBE_TIMEOUT_MS = 2_000;
/** Longer, because an SSH command has to start first. */
const OVER_SSH_TIMEOUT_MS = 6_000;

/**
 * Requests `/readyz?verbose` anonymously (role system:public-info-viewer), trusting the cluster CA. Never throws: an
 * error is returned in `detail`.
 */
export async function probeApiServer(ctx: Context, fleet: Fleet, address: Address, ca: string): Promise<ApiProbe> {
  try {
    const route = await apiRouteTo(ctx, fleet, address, ca);
    const probe = await ask(ctx, route, await anonymous({ ...routedTarget(route), ca }));
    if (probe.status !== 401 || isOurs(fleet.spec, 'control-plane')) return probe;
    // The owner has disabled anonymous requests.
    const target = { ...targetOf(await readOperatorKubeconfig(ctx, fleet)), ...routedTarget(route) };
    return await ask(ctx, route, await createTransport(target, 'new'));
  } catch (error) {
    return { ready: false, detail: messageOf(error) };
  }
}

async function ask({ signal }: Context, { servername, failure }: ApiRoute, transport: Transport): Promise<ApiProbe> {
  const timeoutMs = servername === undefined ? PROBE_TIMEOUT_MS : OVER_SSH_TIMEOUT_MS;
  try {
    const { status, text } = await transport.send('/readyz?verbose', { timeoutMs, signal });
    return readAnswer(status, text);
  } catch (error) {
    const isLate = signal.aborted || (error as Error).name === 'TimeoutError';
    if (isLate) return { ready: false, timedOut: true, detail: NO_ANSWER };
    return { ready: false, detail: failure?.() ?? messageOf(error) };
  }
}

/** Each parses the CA once and resumes TLS sessions. None keeps a connection: a probe shows that new ones work. */
const transports = new Map<string, Promise<Transport>>();

function anonymous(target: ApiTarget): Promise<Transport> {
  const key = JSON.stringify(target);
  const transport = transports.get(key) ?? createTransport(target, 'new');
  transports.set(key, transport);
  return transport;
}

function readAnswer(status: number, body: string): ApiProbe {
  if (status === 200) return { ready: true };
  const failed = body.split('\n').flatMap((line) => /^\[-\](\S+)/.exec(line)?.[1] ?? []);
  // Until the default roles exist, an anonymous client may not read /readyz.
  const isStarting = failed.length > 0 ? failed.every((name) => name.startsWith('poststarthook/')) : status === 403;
  const detail = failed.length > 0 ? `not ready: ${failed.join(', ')}` : `HTTP ${status}`;
  return {
    ready: false,
    ...(isStarting ? { starting: true } : {}),
    detail,
    status,
    ...(failed.length > 0 && { failedChecks: failed }),
  };
}
