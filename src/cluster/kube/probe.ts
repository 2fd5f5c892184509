import https from 'node:https';
import tls from 'node:tls';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { scaledTimeout } from '../../core/scaled-timeout.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ApiRoute, apiRouteTo } from './api-route.ts';
import type { Address } from './connects.ts';
import { apiIdentity } from './identity.ts';
import { readOperatorKubeconfig } from './operator-kubeconfig.ts';

/** Whether an API server says that it can serve: /readyz answered with 200. */
export interface ApiProbe {
  readonly ready: boolean;
  /** The server accepts requests, but is still running post-start hooks, such as creating the default roles. */
  readonly starting?: true;
  /** Why not: the failed checks, the HTTP status or the connection's error. */
  readonly detail?: string;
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
    const route = await apiRouteTo(ctx, fleet, address);
    const probe = await ask(ctx, route, agentFor(ca));
    if (probe.detail !== 'HTTP 401' || isOurs(fleet.spec, 'control-plane')) return probe;
    // The owner has disabled anonymous requests.
    const secureContext = apiIdentity(await readOperatorKubeconfig(ctx, fleet));
    return await ask(ctx, route, new https.Agent({ secureContext }));
  } catch (error) {
    return { ready: false, detail: messageOf(error) };
  }
}

function ask(ctx: Context, { host, port, servername, failure }: ApiRoute, agent: https.Agent): Promise<ApiProbe> {
  const limit = scaledTimeout(servername === undefined ? PROBE_TIMEOUT_MS : OVER_SSH_TIMEOUT_MS);
  const answer = new Promise<ApiProbe>((resolve) => {
    const request = https.get(
      {
        host,
        port,
        ...(servername === undefined ? {} : { servername }),
        path: '/readyz?verbose',
        agent,
        signal: AbortSignal.any([ctx.signal, limit.signal]),
      },
      (response) => {
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          body += chunk;
        });
        response.on('error', (error) => resolve({ ready: false, detail: error.message }));
        response.on('end', () => resolve(readAnswer(response.statusCode ?? 0, body)));
      },
    );
    request.on('error', (error) =>
      resolve({
        ready: false,
        detail:
          error.name === 'AbortError' || error.name === 'TimeoutError' ? 'no answer' : (failure?.() ?? error.message),
      }),
    );
  });
  return answer.finally(limit.end);
}

/** Agents by CA certificate (PEM). An agent parses the CA once and resumes TLS sessions, but keeps no connection. */
const agents = new Map<string, https.Agent>();

function agentFor(ca: string): https.Agent {
  const agent = agents.get(ca) ?? new https.Agent({ secureContext: tls.createSecureContext({ ca }) });
  agents.set(ca, agent);
  return agent;
}

function readAnswer(status: number, body: string): ApiProbe {
  if (status === 200) return { ready: true };
  const failed = body.split('\n').flatMap((line) => /^\[-\](\S+)/.exec(line)?.[1] ?? []);
  // Until the default roles exist, an anonymous client may not read /readyz.
  const isStarting = failed.length > 0 ? failed.every((name) => name.startsWith('poststarthook/')) : status === 403;
  const detail = failed.length > 0 ? `not ready: ${failed.join(', ')}` : `HTTP ${status}`;
  return { ready: false, ...(isStarting ? { starting: true } : {}), detail };
}
