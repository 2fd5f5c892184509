// The cluster's own Prometheus, asked from a machine: its address is fixed, and no API server is needed.
import { mustRun } from './cli.ts';
import { until } from './wait.ts';

/** Eleventh address of the default serviceSubnet (src/node/monitoring/names.ts). */
const PROMETHEUS = 'http://10.43.0.11:9090';

/** `data` of an answer of Prometheus' HTTP API. */
export async function askPrometheus<T>(file: string, machine: string, path: string): Promise<T> {
  const argv = ['curl', '--silent', '--fail', '--max-time', '5', `${PROMETHEUS}/api/v1/${path}`];
  const { stdout } = await mustRun(['machine', 'exec', '-f', file, machine, '--', ...argv]);
  return (JSON.parse(stdout) as { data: T }).data;
}

/** An alert as Prometheus has it. */
export interface SeenAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly state: 'pending' | 'firing';
  readonly activeAt: string;
}

/** Names of the alerts that fire. */
export async function firing(file: string, machine: string): Promise<readonly string[]> {
  const { alerts } = await askPrometheus<{ alerts: readonly SeenAlert[] }>(file, machine, 'alerts');
  return alerts.filter(({ state }) => state === 'firing').map(({ labels }) => labels.alertname ?? '');
}

/** Names of the alerts that have fired since a time, as the replica that answers has recorded them. */
export async function firedSince(file: string, machine: string, sinceMs: number): Promise<readonly string[]> {
  const seconds = Math.ceil((Date.now() - sinceMs) / 1000);
  const query = encodeURIComponent(`count_over_time(ALERTS{alertstate="firing"}[${seconds}s])`);
  type Answer = { result: readonly { metric: SeenAlert['labels'] }[] };
  const { result } = await askPrometheus<Answer>(file, machine, `query?query=${query}`);
  return result.map(({ metric }) => metric.alertname ?? '');
}

/** Waits until an alert fires, or has resolved. */
export async function untilAlert(file: string, machine: string, name: string, fires: boolean): Promise<void> {
  await until(`${name} ${fires ? 'fires' : 'has resolved'}`, async () =>
    (await firing(file, machine)).includes(name) === fires ? true : undefined,
  );
}
