// A client outside the cluster that reads and writes through the virtual IP, on new and on reused connections. It tries
// again after growing pauses when a request fails, as client-go does. It sends the next request when the last one is
// answered, so it never piles up work on a busy host.
import https from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { parse } from 'yaml';

/** One kind of request. */
export type Series = 'read-new' | 'read-reused' | 'write-new' | 'write-reused';

export interface SeriesReport {
  readonly requests: number;
  /** First attempts that got no answer within 30 s. That depends on the host, so it is printed and no failure. */
  readonly unanswered: number;
  /** First attempts that ended in an error: refused, reset, an HTTP error. */
  readonly broken: number;
  /** Requests whose last attempt ended in an error too. */
  readonly failures: number;
  /** The longest time without a good answer while requests failed, in milliseconds. */
  readonly longestGapMs: number;
  readonly slowestMs: number;
  /** Errors of all attempts, with how often each came. */
  readonly reasons: Readonly<Record<string, number>>;
}

export interface LoadReport {
  readonly series: Readonly<Record<Series, SeriesReport>>;
  /** Numbers of the writes that were confirmed. */
  readonly acknowledged: readonly number[];
}

export interface FailedAttempt {
  readonly series: Series;
  readonly isRetry: boolean;
  readonly startMs: number;
  /** `HTTP 403`, or the error of the connection. */
  readonly reason: string;
  /** The server's, if it responded. */
  readonly message: string | undefined;
}

/** Each of the four series begins at most five requests a second. */
const INTERVAL_MS = 200;
const TIMEOUT_MS = 30_000;
/**
 * On a starved host, load balancers drop one slow API server after the other, so a second connection can break too.
 * All of these together are an outage.
 */
const RETRY_PAUSES_MS = [250, 500, 1_000, 2_000, 4_000];
/** Writes go to these objects in turn, so that two of them rarely meet at one (optimistic locking). */
const TARGETS = 20;

/** Each write has its own key, so that no later write hides its loss. */
const keyOf = (number: number) => `k${number}`;

/** Names of the ConfigMaps in namespace default that must exist before the load starts. */
export function targetsOf(name: string): string[] {
  return Array.from({ length: TARGETS }, (_, index) => `${name}-${index}`);
}

interface Credentials {
  readonly server: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** All of the above, parsed once: parsing it for every connection would take processor time from the cluster. */
  readonly secureContext: SecureContext;
}

/** Server and client certificate out of a kubeconfig. */
export function credentialsOf(kubeconfig: string): Credentials {
  const config = parse(kubeconfig) as {
    clusters: { cluster: Record<string, string> }[];
    users: { user: Record<string, string> }[];
  };
  const decode = (text = '') => Buffer.from(text, 'base64').toString();
  const cluster = config.clusters[0]?.cluster ?? {};
  const user = config.users[0]?.user ?? {};
  const identity = {
    ca: decode(cluster['certificate-authority-data']),
    cert: decode(user['client-certificate-data']),
    key: decode(user['client-key-data']),
  };
  return { server: cluster.server ?? '', ...identity, secureContext: createSecureContext(identity) };
}

/** A load that is under way. */
export interface Load {
  /** Numbers of the writes that were confirmed so far. */
  readonly acknowledged: readonly number[];
  /** Goes on with another kubeconfig. */
  readonly use: (kubeconfig: string) => void;
  /** Ends it, without waiting for answers that are still to come, and returns what the client saw. */
  readonly stop: () => Promise<LoadReport>;
}

/** Starts the load on the ConfigMaps of `targetsOf(name)`. */
export function startLoad(
  kubeconfig: string,
  name: string,
  intervalMs: number = INTERVAL_MS,
  onFailure: (attempt: FailedAttempt) => void = () => {},
): Load {
  let credentials = credentialsOf(kubeconfig);
  const acknowledged: number[] = [];
  const ending = new AbortController();
  const { signal } = ending;
  let next = 0;
  const pathOf = (number: number) => `/api/v1/namespaces/default/configmaps/${name}-${number % TARGETS}`;
  const read = (agent: https.Agent | false) => ask(credentials, 'GET', pathOf(next), { agent, signal });
  const write = async (agent: https.Agent | false) => {
    const number = next++;
    await ask(credentials, 'PATCH', pathOf(number), {
      agent,
      signal,
      body: { data: { [keyOf(number)]: String(number) } },
    });
    acknowledged.push(number);
  };
  const repeat = (series: Series, request: () => Promise<void>) =>
    runSeries(signal, intervalMs, request, (attempt) => onFailure({ ...attempt, series }));
  const run = {
    'read-new': repeat('read-new', () => read(false)),
    'read-reused': withAgent((agent) => repeat('read-reused', () => read(agent))),
    'write-new': repeat('write-new', () => write(false)),
    'write-reused': withAgent((agent) => repeat('write-reused', () => write(agent))),
  };
  return {
    acknowledged,
    use: (text) => {
      credentials = credentialsOf(text);
    },
    stop: async () => {
      ending.abort();
      const entries = await Promise.all(
        Object.entries(run).map(async ([series, report]) => [series, await report] as [Series, SeriesReport]),
      );
      return { series: Object.fromEntries(entries) as LoadReport['series'], acknowledged };
    },
  };
}

/** Acknowledged writes that the store lacks. */
export function lostWrites({ acknowledged }: LoadReport, data: Readonly<Record<string, string>>): number[] {
  return acknowledged.filter((number) => data[keyOf(number)] !== String(number));
}

/** A line for each series. */
export function loadText({ series }: LoadReport): string {
  return Object.entries(series)
    .map(([name, { requests, unanswered, broken, failures, longestGapMs, slowestMs, reasons }]) => {
      const why = Object.entries(reasons).map(([reason, count]) => `${count} × ${reason}`);
      return (
        `${name}: ${requests} requests, ${broken} broken, ${failures} also after ${RETRY_PAUSES_MS.length} retries, ${unanswered} without an answer, ` +
        `longest gap ${longestGapMs} ms, slowest ${slowestMs} ms${why.length === 0 ? '' : ` (${why.join(', ')})`}`
      );
    })
    .join('\n');
}

async function withAgent<T>(work: (agent: https.Agent) => Promise<T>): Promise<T> {
  const agent = new https.Agent({ keepAlive: true });
  try {
    return await work(agent);
  } finally {
    agent.destroy();
  }
}

async function runSeries(
  signal: AbortSignal,
  intervalMs: number,
  request: () => Promise<void>,
  onFailure: (attempt: Omit<FailedAttempt, 'series'>) => void,
): Promise<SeriesReport> {
  const reasons: Record<string, number> = {};
  const report = { requests: 0, unanswered: 0, broken: 0, failures: 0, longestGapMs: 0, slowestMs: 0, reasons };
  let lastSuccess = Date.now();
  let hasFailed = false;
  /** undefined for a good answer, otherwise why it was none. */
  const attempt = async ({ isRetry } = { isRetry: false }): Promise<string | undefined> => {
    const start = Date.now();
    try {
      await request();
      const now = Date.now();
      report.slowestMs = Math.max(report.slowestMs, now - start);
      if (hasFailed) report.longestGapMs = Math.max(report.longestGapMs, now - lastSuccess);
      [lastSuccess, hasFailed] = [now, false];
      return undefined;
    } catch (error) {
      if (signal.aborted) return undefined;
      hasFailed = true;
      const reason = error instanceof Error ? error.message : String(error);
      reasons[reason] = (reasons[reason] ?? 0) + 1;
      const message = error instanceof Error && typeof error.cause === 'string' ? error.cause : undefined;
      onFailure({ isRetry, startMs: start, reason, message });
      return reason;
    }
  };
  const pause = (ms: number) => sleep(ms, undefined, { signal }).catch(() => {});
  while (!signal.aborted) {
    const next = Date.now() + intervalMs;
    report.requests += 1;
    const first = await attempt();
    if (first === NO_ANSWER) report.unanswered += 1;
    else if (first !== undefined) report.broken += 1;
    let last = first;
    for (const pauseMs of RETRY_PAUSES_MS) {
      if (last === undefined) break;
      await pause(pauseMs);
      last = await attempt({ isRetry: true });
    }
    if (last !== undefined && last !== NO_ANSWER) report.failures += 1;
    await pause(Math.max(0, next - Date.now()));
  }
  return report;
}

const NO_ANSWER = `no answer in ${TIMEOUT_MS / 1000} s`;

/** An API server sends a Status, or plain text while it starts or stops. */
function messageIn(body: string): string {
  try {
    return (JSON.parse(body) as { message?: string }).message ?? body;
  } catch {
    return body.trim();
  }
}

function ask(
  { server, secureContext, cert }: Credentials,
  method: string,
  path: string,
  { body, ...how }: { readonly agent: https.Agent | false; readonly signal: AbortSignal; readonly body?: object },
): Promise<void> {
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { 'content-type': 'application/merge-patch+json' };
    // An agent tells connections apart by `cert`, so a new kubeconfig gets new ones.
    const options = { method, secureContext, cert, headers, ...how };
    const request = https.request(`${server}${path}`, options, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => {
        if (response.statusCode === 200) resolve();
        else reject(new Error(`HTTP ${response.statusCode}`, { cause: messageIn(String(Buffer.concat(chunks))) }));
      });
      response.on('error', reject);
    });
    const limit = setTimeout(() => request.destroy(new Error(NO_ANSWER)), TIMEOUT_MS);
    request.on('close', () => clearTimeout(limit));
    request.on('error', (error) => reject(new Error(error.message.replace(/\d+\.\d+\.\d+\.\d+:\d+/, 'the endpoint'))));
    request.end(body === undefined ? undefined : JSON.stringify(body));
  });
}
