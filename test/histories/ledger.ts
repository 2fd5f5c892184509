// A client that creates one ConfigMap after the other through the endpoint, and remembers which ones were acknowledged.
import https from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { credentialsOf } from '../support/load-client.ts';
import { until } from '../support/wait.ts';

const PATH = '/api/v1/namespaces/default/configmaps';
const PAUSE_MS = 1_000;
const TIMEOUT_MS = 20_000;

export class Ledger {
  readonly #credentials: ReturnType<typeof credentialsOf>;
  readonly #acknowledged: string[] = [];
  #next = 0;
  #writing: { readonly ending: AbortController; readonly ended: Promise<void> } | undefined;

  constructor(kubeconfig: string) {
    this.#credentials = credentialsOf(kubeconfig);
  }

  get size(): number {
    return this.#acknowledged.length;
  }

  resume(): void {
    const ending = new AbortController();
    const run = async () => {
      while (!ending.signal.aborted) {
        await this.#write().catch(() => {});
        await sleep(PAUSE_MS);
      }
    };
    this.#writing ??= { ending, ended: run() };
  }

  async pause(): Promise<void> {
    this.#writing?.ending.abort();
    await this.#writing?.ended;
    this.#writing = undefined;
  }

  /** Waits until so many more writes are acknowledged. */
  async grow(count: number): Promise<void> {
    const wanted = this.size + count;
    await until(`${count} more writes are acknowledged`, async () => this.size >= wanted || undefined);
  }

  /** Acknowledged writes that the API lacks. */
  async lost(): Promise<readonly string[]> {
    const expected = [...this.#acknowledged];
    const text = await until('the API lists the writes', () => this.#ask('GET', 200));
    const { items } = JSON.parse(text) as { items: readonly { metadata: { name: string } }[] };
    const stored = new Set(items.map(({ metadata }) => metadata.name));
    return expected.filter((name) => !stored.has(name));
  }

  async #write(): Promise<void> {
    const name = `write-${this.#next++}`;
    await this.#ask('POST', 201, { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });
    this.#acknowledged.push(name);
  }

  #ask(method: string, status: number, body?: object): Promise<string> {
    const { server, secureContext } = this.#credentials;
    const headers = { 'content-type': 'application/json' };
    // A new connection each time, so that the load balancer spreads them over all API servers.
    const options = { method, secureContext, headers, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
    return new Promise((resolve, reject) => {
      const request = https.request(`${server}${PATH}`, options, (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', reject);
        response.on('end', () =>
          response.statusCode === status
            ? resolve(Buffer.concat(chunks).toString())
            : reject(new Error(`HTTP ${response.statusCode}`)),
        );
      });
      request.on('error', reject);
      request.end(body && JSON.stringify(body));
    });
  }
}
