// A client of the API that remembers each acknowledged write of all steps.
import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import {
  type FailedAttempt,
  type Load,
  type LoadReport,
  loadText,
  lostWrites,
  startLoad,
  targetsOf,
} from '../support/clients/load-client.ts';
import { createTargets } from '../support/clients/writer.ts';
import { get, kubeconfigPath, type List } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';
import { printBalancerLogs } from './evidence.ts';
import { print, timeOfDay } from './step.ts';

/** Slower than other tests' clients: it runs for most of an hour beside the cluster. */
const INTERVAL_MS = 1_000;

/** Clients do not retry it, so each one counts. */
const FORBIDDEN = 'HTTP 403';

function printFailure({ series, isRetry, startMs, reason, message }: FailedAttempt): void {
  if (isRetry && reason !== FORBIDDEN) return;
  const what = `${series}${isRetry ? ' (retry)' : ''} failed after ${Date.now() - startMs} ms`;
  print(`API: ${timeOfDay(startMs)} ${what}: ${reason}${message ? `: ${message}` : ''}`);
}

interface ConfigMap {
  readonly metadata: { readonly name: string };
  readonly data?: Readonly<Record<string, string>>;
}

export class ApiClient {
  readonly #reports = new Map<string, LoadReport>();
  #startMs = 0;
  #running: { readonly name: string; readonly load: Load } | undefined;

  /** Returns once it has written. */
  async start(step: string): Promise<void> {
    const name = `life-${step}`;
    this.#startMs = Date.now();
    await createTargets(name);
    const kubeconfig = await readFile(await kubeconfigPath(), 'utf8');
    this.#running = { name, load: startLoad(kubeconfig, name, INTERVAL_MS, printFailure) };
    await this.untilWritten();
  }

  async untilWritten(): Promise<void> {
    const acknowledged = this.#running?.load.acknowledged ?? expect.fail('the client does not run');
    const { length } = acknowledged;
    await until('the API acknowledges writes', async () => acknowledged.length > length + 2 || undefined);
  }

  async stop(): Promise<LoadReport | undefined> {
    if (this.#running === undefined) return undefined;
    const { name, load } = this.#running;
    this.#running = undefined;
    const report = await load.stop();
    this.#reports.set(name, report);
    return report;
  }

  /** For writes that a restore takes back. */
  forget(step: string): void {
    this.#reports.delete(`life-${step}`);
  }

  /** Stops it. */
  async expectNothingLost({ mayFail }: { readonly mayFail: boolean }): Promise<void> {
    await this.untilWritten();
    const report = (await this.stop()) ?? expect.fail('the client does not run');
    const series = Object.values(report.series);
    const sum = (field: 'requests' | 'broken' | 'unanswered') => series.reduce((all, one) => all + one[field], 0);
    const reasons = [...new Set(series.flatMap((one) => Object.keys(one.reasons)))].join(', ');
    const gapMs = Math.max(...series.map(({ longestGapMs }) => longestGapMs));
    const failed = sum('broken') + sum('unanswered');
    const why = failed === 0 ? '' : ` (${reasons}), longest gap ${gapMs} ms`;
    const forbidden = series.reduce((all, one) => all + (one.reasons[FORBIDDEN] ?? 0), 0);
    print(`API: ${failed} of ${sum('requests')} first attempts failed${why}; ${forbidden} attempts got ${FORBIDDEN}`);
    if (failed > 0 && !mayFail) await printBalancerLogs(this.#startMs);
    const { items } = await get<List<ConfigMap>>('configmaps');
    for (const [name, earlier] of this.#reports) {
      const stored = items.filter(({ metadata }) => targetsOf(name).includes(metadata.name));
      expect(lostWrites(earlier, Object.assign({}, ...stored.map(({ data }) => data))), name).toEqual([]);
    }
    if (!mayFail)
      expect(
        series.map(({ failures }) => failures),
        loadText(report),
      ).toEqual([0, 0, 0, 0]);
  }
}
