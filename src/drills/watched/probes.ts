// Probes of the user's applications: TCP connections to a Service from a node, GET requests to a URL from this host.
// Each has a second series for connections that stay open.

import http from 'node:http';
import https from 'node:https';
import type { SecureContext } from 'node:tls';
import type { Context } from '../../core/context.ts';
import { clientContext, trustedCas } from '../../core/network/tls.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { failureText, type Operation, type Reply } from '../probes/operation.ts';
import { followLines, type LineStream } from '../probes/states.ts';
import type { Series } from '../probes/ticker.ts';
import connectScript from './connect.pl';
import inPod from './in-pod.sh';
import { HUNG_SECONDS, type KeptState, keptSeriesOf } from './kept.ts';
import { NODE_UNREACHABLE, RETRY_SUCCEEDED, WATCH_INTERVAL_MS } from './outcome.ts';
import type { ResolvedWatch } from './resolve.ts';

export interface WatchPlan {
  readonly watches: readonly ResolvedWatch[];
  /** The node that connects to Services. */
  readonly node: string;
  /** The address of the drill's pod on that node. Kept connections start there, and so end as a pod's do. */
  readonly pod?: string;
}

/** One new connection. Returns its error, or undefined. Never throws. */
type Check = () => Promise<string | undefined>;

interface Checks {
  readonly name: string;
  readonly check: Check;
  /** Never throws. */
  readonly kept: () => Promise<string>;
}

/** While half of a Service's endpoints are dead, eight connections all fail in one probe of 256. */
const RETRIES = 7;
const URL_TIMEOUT_MS = 2_000;
/** connect.pl reports its own timeout after 0.9 s. */
const NODE_TIMEOUT_MS = 1_500;

/** Connects to the node on first use. */
export function openChecks(
  ctx: Context,
  fleet: Fleet,
  { watches, node, pod }: WatchPlan,
): { readonly checks: readonly Checks[]; close(): void } {
  const fromNode = connector(ctx, fleet.machine(node));
  const fromPod = pod === undefined ? fromNode : connector(ctx, fleet.machine(node), pod);
  const closed = new AbortController();
  const checks = watches.map((watch): Checks => {
    const { name } = watch;
    if ('url' in watch) return { name, check: () => get(watch.url), kept: keptRequests(watch.url, closed.signal) };
    const target = `${watch.address} ${watch.portNumber}`;
    return {
      name,
      check: () => fromNode.send(target),
      kept: async () => (await fromPod.send(`${target} keep`)) ?? 'closed',
    };
  });
  return {
    checks,
    close: () => {
      closed.abort();
      fromNode.close();
      fromPod.close();
    },
  };
}

export function watchedSeries(ctx: Context, fleet: Fleet, plan: WatchPlan): Series[] {
  const { checks, close } = openChecks(ctx, fleet, plan);
  const ask = (read: Operation['read']) => (): Operation => ({
    name: 'ask',
    question: { method: 'GET', path: '/' },
    read,
  });
  const info = (name: string) => ({ name, title: name, intervalMs: WATCH_INTERVAL_MS });
  return checks.flatMap(({ name, check, kept }): Series[] => [
    { info: { ...info(name), connection: 'new' }, client: { ask: () => probe(check), close }, next: ask(() => ({})) },
    {
      info: { ...info(keptSeriesOf(name)), connection: 'reused' },
      client: { ask: async () => ({ kind: 'answer', status: 200, body: await kept() }), close },
      next: ask((value) => ({ value })),
    },
  ]);
}

/** Retries tell an application that is down from one that has lost some of its endpoints. */
export async function probe(check: Check): Promise<Reply> {
  const failure = (error: string): Reply => ({ kind: 'none', wasSent: true, error });
  const error = await check();
  if (error === undefined) return { kind: 'answer', status: 200, body: '' };
  if (error === NODE_UNREACHABLE) return failure(error);
  const retries = await Promise.all(Array.from({ length: RETRIES }, check));
  if (retries.includes(undefined)) return failure(RETRY_SUCCEEDED);
  return failure(retries.includes(NODE_UNREACHABLE) ? NODE_UNREACHABLE : error);
}

let secureContext: SecureContext | undefined;

function clientOf(url: string): {
  readonly client: typeof http | typeof https;
  readonly options: https.RequestOptions;
} {
  const isSecure = url.startsWith('https:');
  if (isSecure) secureContext ??= clientContext({ ca: trustedCas(process.env) });
  const options = { secureContext, headers: { 'user-agent': 'quorate-drill' } };
  return { client: isSecure ? https : http, options };
}

/** As in the kubelet's HTTP probes, a status below 400 is a success. The body is not read. */
function get(url: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const { client, options } = clientOf(url);
    const settle = (error?: string) => {
      clearTimeout(timer);
      request.destroy();
      resolve(error);
    };
    const timer = setTimeout(() => settle('no response in time'), URL_TIMEOUT_MS);
    const request = client
      .get(url, { ...options, agent: false }, ({ statusCode = 0 }) =>
        settle(statusCode < 400 ? undefined : `HTTP ${statusCode}`),
      )
      .on('error', (error) => settle(failureText(error)));
  });
}

/** One HEAD request after another on one connection, without a timeout. Each call tells how the last one fared. */
function keptRequests(url: string, closed: AbortSignal): () => Promise<KeptState> {
  const { client, options } = clientOf(url);
  const agent = new client.Agent({ keepAlive: true, maxSockets: 1 });
  closed.addEventListener('abort', () => agent.destroy());
  let state: KeptState = 'closed';
  let pending: { readonly request: http.ClientRequest; calls: number } | undefined;
  const isLate = () => (pending?.calls ?? 0) * WATCH_INTERVAL_MS >= URL_TIMEOUT_MS;
  const end = (request: http.ClientRequest, isOk: boolean, isOpen: boolean) => {
    if (pending?.request !== request) return;
    state = !isOk && isLate() && request.reusedSocket ? 'failed' : isOpen ? 'open' : 'closed';
    pending = undefined;
  };
  return async () => {
    if (pending === undefined) {
      const request: http.ClientRequest = client
        .request(url, { ...options, agent, method: 'HEAD' }, (response) =>
          end(request, (response.resume().statusCode ?? 0) < 500, response.headers.connection !== 'close'),
        )
        .on('error', () => end(request, false, false))
        .end();
      pending = { request, calls: 0 };
      return state;
    }
    const { request } = pending;
    if (++pending.calls * WATCH_INTERVAL_MS < HUNG_SECONDS * 1000)
      return request.reusedSocket ? (isLate() ? 'waiting' : 'open') : 'closed';
    [pending, state] = [undefined, 'closed'];
    request.destroy();
    return request.reusedSocket ? 'hung' : 'closed';
  };
}

/** All Services share one command on the node: sshd allows only ten sessions at once. */
function connector(ctx: Context, machine: Machine, pod?: string) {
  const enter = pod === undefined ? [] : scriptArgv(inPod, [pod]);
  const argv = ['env', 'LC_ALL=C', ...enter, 'perl', '-e', connectScript, String(HUNG_SECONDS)];
  const waiting = new Map<string, (error?: string) => void>();
  let lines: LineStream | undefined;
  let count = 0;
  const line = (text: string) => {
    const [id = '', ...error] = text.split(' ');
    waiting.get(id)?.(error.join(' ') || undefined);
  };
  const send = (request: string): Promise<string | undefined> =>
    new Promise((resolve) => {
      lines ??= followLines(ctx, machine, argv, { line });
      const stream = lines.stream();
      if (stream === undefined || stream.destroyed) return resolve(NODE_UNREACHABLE);
      const id = String(++count);
      const timer = setTimeout(() => waiting.get(id)?.(NODE_UNREACHABLE), NODE_TIMEOUT_MS);
      waiting.set(id, (error) => {
        clearTimeout(timer);
        waiting.delete(id);
        resolve(error);
      });
      stream.write(`${id} ${request}\n`);
    });
  return { send, close: () => lines?.close() };
}
