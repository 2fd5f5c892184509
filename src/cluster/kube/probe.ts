import https from 'node:https';
import tls from 'node:tls';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { scaledTimeout } from '../../core/scaled-timeout.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ApiRoute, apiRouteTo } from './api-route.ts';
import type { Address } from './connects.ts';

/** Whether an API server says that it can serve: /readyz answered with 200. */
export interface ApiProbe {
  readonly ready: boolean;
  /** It takes requests, but is still doing its work after a start, such as writing the default roles. */
  readonly starting?: true;
  /** Why not: the failed checks, the HTTP status or the connection's error. */
  readonly detail?: string;
}

/** Twice HAProxy's own check time-out leaves room for a busy machine; longer would hold up `status`. */
const PROBE_TIMEOUT_MS = 2_000;
/** A command on a machine comes first. */
const OVER_SSH_TIMEOUT_MS = 6_000;

/**
 * Asks `https://host:port/readyz?verbose` with the cluster CA, as any client may (the role
 * system:public-info-viewer). Never throws: what goes wrong is the answer.
 */
export async function probeApiServer(ctx: Context, fleet: Fleet, address: Address, ca: string): Promise<ApiProbe> {
  try {
    return await ask(ctx, await apiRouteTo(ctx, fleet, address), ca);
  } catch (error) {
    return { ready: false, detail: messageOf(error) };
  }
}

function ask(ctx: Context, { host, port, servername, failure }: ApiRoute, ca: string): Promise<ApiProbe> {
  const limit = scaledTimeout(servername === undefined ? PROBE_TIMEOUT_MS : OVER_SSH_TIMEOUT_MS);
  const answer = new Promise<ApiProbe>((resolve) => {
    const request = https.get(
      {
        host,
        port,
        ...(servername === undefined ? {} : { servername }),
        path: '/readyz?verbose',
        agent: agentFor(ca),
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

/** By authority, PEM: an agent reads it once and resumes TLS sessions. It keeps no connection. */
const agents = new Map<string, https.Agent>();

function agentFor(ca: string): https.Agent {
  const agent = agents.get(ca) ?? new https.Agent({ secureContext: tls.createSecureContext({ ca }) });
  agents.set(ca, agent);
  return agent;
}

function readAnswer(status: number, body: string): ApiProbe {
  if (status === 200) return { ready: true };
  const failed = body.split('\n').flatMap((line) => /^\[-\](\S+)/.exec(line)?.[1] ?? []);
  // Without the default roles a stranger may not ask for /readyz yet.
  const isStarting = failed.length > 0 ? failed.every((name) => name.startsWith('poststarthook/')) : status === 403;
  const detail = failed.length > 0 ? `not ready: ${failed.join(', ')}` : `HTTP ${status}`;
  return { ready: false, ...(isStarting ? { starting: true } : {}), detail };
}
