// A client that creates ConfigMaps at a fixed rate, without waiting for responses, and without retries.
import https from 'node:https';
import { until } from '../wait.ts';
import { credentialsOf } from './load-client.ts';

const PATH = '/api/v1/namespaces/kube-public/configmaps';
const WRITE_TIMEOUT_MS = 5_000;
const LIST_TIMEOUT_MS = 120_000;

/** A new connection each time, so that the load balancer spreads the writes over all API servers. */
export const AT_ALL_SERVERS = { intervalMs: 1_000, keepAlive: false };

export interface WriterReport {
  readonly acknowledged: number;
  readonly failed: number;
  readonly lost: readonly string[];
  readonly longestGapMs: number;
}

export interface Writer {
  /** Writes to another address from here on: `10.0.0.10:8443`. */
  use(address: string): void;
  /** Prints the longest gap since the last call. */
  mark(what: string): void;
  /** Returns once this many of the writes that begin from here on are acknowledged. */
  awaitWrites(count: number): Promise<void>;
  /** Returns once no write is open. */
  pause(): Promise<void>;
  resume(): void;
  /** Stops writing, reads all back from the address in use, and prints what it saw. */
  stop(): Promise<WriterReport>;
}

export function startWriter(kubeconfig: string, { intervalMs = 50, keepAlive = true } = {}): Writer {
  const { server, secureContext } = credentialsOf(kubeconfig);
  const agent = new https.Agent({ keepAlive, secureContext });
  const label = `writer-${Date.now()}`;
  const [acknowledged, writes]: [number[], Promise<void>[]] = [[], []];
  const seen = { url: server, lastMs: Date.now(), gapMs: 0, longestGapMs: 0 };
  const write = async (number: number) => {
    const body = JSON.stringify({ metadata: { name: `${label}-${number}`, labels: { writer: label } } });
    if ((await ask(agent, seen.url + PATH, WRITE_TIMEOUT_MS, body)) === undefined) return;
    acknowledged.push(number);
    seen.gapMs = Math.max(seen.gapMs, Date.now() - seen.lastMs);
    seen.longestGapMs = Math.max(seen.longestGapMs, seen.gapMs);
    seen.lastMs = Date.now();
  };
  const start = () => setInterval(() => writes.push(write(writes.length)), intervalMs).unref();
  let timer = start();
  const pause = async () => {
    clearInterval(timer);
    await Promise.all(writes);
  };
  return {
    use: (address) => {
      seen.url = `https://${address}`;
    },
    mark: (what) => {
      process.stdout.write(`${what}: longest gap ${Math.max(seen.gapMs, Date.now() - seen.lastMs)} ms\n`);
      seen.gapMs = 0;
    },
    awaitWrites: async (count) => {
      const first = writes.length;
      const later = () => acknowledged.filter((number) => number >= first);
      await until(`${count} writes are acknowledged`, async () => later().length >= count);
    },
    pause,
    resume: () => {
      clearInterval(timer);
      timer = start();
    },
    stop: async () => {
      const longestGapMs = Math.max(seen.longestGapMs, Date.now() - seen.lastMs);
      await pause();
      const url = `${seen.url}${PATH}?labelSelector=writer%3D${label}`;
      const text = await until(`${seen.url} lists the writes`, () => ask(agent, url, LIST_TIMEOUT_MS));
      agent.destroy();
      const { items } = JSON.parse(text) as { items: { metadata: { name: string } }[] };
      const stored = new Set(items.map(({ metadata }) => metadata.name));
      const lost = acknowledged.map((number) => `${label}-${number}`).filter((name) => !stored.has(name));
      const failed = writes.length - acknowledged.length;
      const counts = `${acknowledged.length} acknowledged writes, ${lost.length} lost, ${failed} failed`;
      process.stdout.write(`${counts}, longest gap ${longestGapMs} ms\n`);
      return { acknowledged: acknowledged.length, failed, lost, longestGapMs };
    },
  };
}

/** The body of a successful response. With `body` it is a POST. */
function ask(agent: https.Agent, url: string, timeoutMs: number, body?: string): Promise<string | undefined> {
  const [method, headers] = [body === undefined ? 'GET' : 'POST', { 'content-type': 'application/json' }];
  return new Promise((resolve) => {
    const request = https.request(url, { method, agent, headers, signal: AbortSignal.timeout(timeoutMs) }, (answer) => {
      const parts: Buffer[] = [];
      answer.on('data', (part: Buffer) => parts.push(part)).on('error', () => resolve(undefined));
      answer.on('end', () => resolve((answer.statusCode ?? 500) < 300 ? Buffer.concat(parts).toString() : undefined));
    });
    request.on('error', () => resolve(undefined)).end(body);
  });
}
