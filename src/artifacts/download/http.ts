// HTTP for downloads: follows redirects, retries after lost packets and busy servers, and remembers unreachable hosts,
// so that a host without Internet access finds out once and not for each file.
import type { IncomingMessage } from 'node:http';
import type { Context } from '../../core/context.ts';
import { abortError, formatDuration, sleep, throwIfAborted } from '../../core/time/wait.ts';
import { createHttpGetter, type HttpEnvironment, isTransient, RequestError } from './connect.ts';
import { InterruptedError } from './interrupted.ts';

const MAX_REDIRECTS = 5;
/** The pause before each retry. */
const PAUSES_MS: readonly number[] = [1_000, 2_000, 4_000, 8_000];
/** The longest pause that a server may ask for (Retry-After, RFC 9110). */
const MAX_PAUSE_MS = 30_000;
const REFUSALS: readonly number[] = [403, 407, 451];

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Called with the reason before each pause. */
  readonly onWait?: (reason: string) => void;
}

/** HTTP GET for one run. */
export interface ReleaseNetwork {
  /** Returns the last response, whatever its status. Throws RequestError, InterruptedError, ABORTED. */
  open(ctx: Context, url: string, options?: RequestOptions): Promise<IncomingMessage>;
  /** False if there is no route to this server: it has never responded, or a filter refuses every request. */
  hasResponded(url: string): boolean;
}

/** Tests use another environment, other DNS servers and shorter pauses. */
export interface NetworkOptions extends Partial<HttpEnvironment> {
  readonly pausesMs?: readonly number[];
}

type Outcome = IncomingMessage | RequestError;

export function releaseNetwork({ pausesMs = PAUSES_MS, ...surroundings }: NetworkOptions = {}): ReleaseNetwork {
  const get = createHttpGetter(surroundings);
  const unreachable = new Map<string, RequestError>();
  /** Hosts that failed after all pauses get one attempt for each further file. */
  const failing = new Set<string>();
  /** Hosts that have responded at least once. They are never marked unreachable. */
  const responded = new Set<string>();
  /** A firewall or proxy that decrypts TLS responds in place of every server. */
  let isAllRefused = true;

  const attempt = async (ctx: Context, url: URL, headers: RequestOptions['headers'], nth: number): Promise<Outcome> => {
    try {
      const response = await get(url, { 'user-agent': 'quorate', ...headers }, ctx.signal, nth);
      responded.add(url.host);
      isAllRefused &&= REFUSALS.includes(response.statusCode ?? 0);
      return response;
    } catch (error) {
      if (ctx.signal.aborted) throw abortError(ctx.signal);
      return error instanceof RequestError ? error : new RequestError((error as Error).message, 'final');
    }
  };

  const request = async (ctx: Context, url: URL, { headers, onWait }: RequestOptions): Promise<IncomingMessage> => {
    const known = unreachable.get(url.host);
    if (known !== undefined && !responded.has(url.host)) throw known;
    let outcome = await attempt(ctx, url, headers, 1);
    for (const [index, pauseMs] of (failing.has(url.host) ? [] : pausesMs).entries()) {
      const waitMs = pauseAfter(outcome, pauseMs, index === 0, responded.has(url.host));
      if (waitMs === undefined) break;
      const reason = outcome instanceof Error ? outcome.message : `${url.host} returned HTTP ${outcome.statusCode}`;
      onWait?.(`${reason}; trying again in ${formatDuration(waitMs)}`);
      if (!(outcome instanceof Error)) outcome.resume();
      await sleep(waitMs, ctx);
      outcome = await attempt(ctx, url, headers, index + 2);
    }
    if (!(outcome instanceof Error)) {
      if (isTransient(outcome.statusCode ?? 0)) failing.add(url.host);
      else failing.delete(url.host);
      return outcome;
    }
    failing.add(url.host);
    if (outcome.fault === 'final') throw outcome;
    if (responded.has(url.host)) throw new InterruptedError(outcome.message, { cause: outcome });
    if (outcome.fault !== 'broken') unreachable.set(url.host, outcome);
    throw outcome;
  };
  return { open: following(request), hasResponded: (url) => !isAllRefused && responded.has(new URL(url).host) };
}

type Request = (ctx: Context, url: URL, options: RequestOptions) => Promise<IncomingMessage>;

function following(request: Request): ReleaseNetwork['open'] {
  return async (ctx, url, options = {}) => {
    let current = new URL(url);
    let { headers = {} } = options;
    for (let hop = 0; hop <= MAX_REDIRECTS; hop++) {
      const response = await request(ctx, current, { ...options, headers });
      const next = redirectTarget(current, response);
      if (next === undefined) return response;
      response.resume();
      // The storage behind a registry refuses the registry's token, and must not learn it.
      if (next.host !== current.host) {
        headers = Object.fromEntries(Object.entries(headers).filter(([name]) => name !== 'authorization'));
      }
      current = next;
    }
    throw new Error(`${redactUrl(url)}: more than ${MAX_REDIRECTS} redirects`);
  };
}

/** Undefined if another attempt would fail again, or the server wants a longer pause than allowed. */
function pauseAfter(outcome: Outcome, pauseMs: number, isFirst: boolean, hasResponded: boolean): number | undefined {
  if (outcome instanceof Error) {
    // A firewall that drops packets looks like a lossy link, so an unknown host gets only one retry.
    const isRepeated = { final: false, broken: true, unconnected: hasResponded || isFirst, unreachable: hasResponded };
    return isRepeated[outcome.fault] ? pauseMs : undefined;
  }
  if (!isTransient(outcome.statusCode ?? 0)) return undefined;
  const askedMs = retryAfterMs(outcome.headers['retry-after']);
  return askedMs > MAX_PAUSE_MS ? undefined : Math.max(askedMs, pauseMs);
}

/** The header has seconds or a date. */
function retryAfterMs(value = ''): number {
  const ms = /^\d+$/.test(value) ? Number(value) * 1_000 : Date.parse(value) - Date.now();
  return Number.isNaN(ms) ? 0 : ms;
}

/** Undefined if the response is not a redirect. Redirects from https to http are refused. */
function redirectTarget(from: URL, { statusCode = 0, headers }: IncomingMessage): URL | undefined {
  if (statusCode < 300 || statusCode > 399 || headers.location === undefined) return undefined;
  const target = new URL(headers.location, from);
  if (from.protocol === 'https:' && target.protocol !== 'https:') {
    throw new Error(`${redactUrl(from.href)} redirects to an insecure address`);
  }
  return target;
}

/** A URL for messages: addresses of mirrors can have credentials. */
export function redactUrl(url: string): string {
  const shown = new URL(url);
  shown.username = '';
  shown.password = '';
  shown.search = '';
  return shown.href;
}

interface SmallAnswer {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
}

const MAX_SMALL_BYTES = 4 * 1024 * 1024;
/** The number of attempts to read a response whose connection breaks. */
const MAX_READS = 3;

/** A response of at most 4 MiB, whatever its status. Throws an Error with a short reason, ABORTED. */
export async function readSmallResponse(
  ctx: Context,
  network: ReleaseNetwork,
  url: string,
  options: RequestOptions = {},
): Promise<SmallAnswer> {
  for (let read = 1; ; read++) {
    const response = await network.open(ctx, url, options);
    const chunks: Buffer[] = [];
    let size = 0;
    try {
      for await (const chunk of response as AsyncIterable<Buffer>) {
        chunks.push(chunk);
        size += chunk.length;
        if (size > MAX_SMALL_BYTES) break;
      }
    } catch (error) {
      throwIfAborted(ctx);
      if (read < MAX_READS) continue;
      throw new InterruptedError(`${redactUrl(url)}: ${(error as Error).message}`);
    }
    if (size > MAX_SMALL_BYTES) throw new Error(`${redactUrl(url)}: the response is too large`);
    return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) };
  }
}

/** Like readSmallResponse, and throws if the status is not 200. */
export async function readText(
  ctx: Context,
  network: ReleaseNetwork,
  url: string,
  options: RequestOptions = {},
): Promise<string> {
  const { status, body } = await readSmallResponse(ctx, network, url, options);
  if (status === 200) return body.toString();
  throw new Error(`${redactUrl(url)} returned HTTP ${status}`);
}
