// The cluster's own Prometheus, asked from a machine: its address is fixed, and no API server is needed.
import { mustRun } from '../cli.ts';
import { until } from '../wait.ts';

/** Eleventh address of the default serviceSubnet (src/node/addons/monitoring/names.ts). */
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
async function firing(file: string, machine: string): Promise<readonly string[]> {
  const { alerts } = await askPrometheus<{ alerts: readonly SeenAlert[] }>(file, machine, 'alerts');
  return alerts.filter(({ state }) => state === 'firing').map(({ labels }) => labels.alertname ?? '');
}

/** PromQL: for each alert that became active within the last `seconds`, the most seconds that it stayed active. */
export function activeSecondsQuery(sinceMs: number, seconds: number): string {
  // The value of ALERTS_FOR_STATE is the time at which the alert became pending.
  const age = `timestamp(ALERTS_FOR_STATE) - (ALERTS_FOR_STATE >= ${Math.floor(sinceMs / 1000)})`;
  const byAlert = `max by (alertname) (${age})`;
  return `max_over_time((${byAlert})[${seconds}s:5s])`;
}

/** By name, the longest time for which each alert was pending or firing without a break, in seconds. */
export async function activeSince(
  file: string,
  machine: string,
  sinceMs: number,
): Promise<ReadonlyMap<string, number>> {
  const query = encodeURIComponent(activeSecondsQuery(sinceMs, Math.ceil((Date.now() - sinceMs) / 1000)));
  type Answer = { result: readonly { metric: SeenAlert['labels']; value: readonly [number, string] }[] };
  const { result } = await askPrometheus<Answer>(file, machine, `query?query=${query}`);
  return new Map(result.map(({ metric, value }) => [metric.alertname ?? '', Number(value[1])]));
}

/** Waits until an alert fires, or has resolved. */
export async function untilAlert(file: string, machine: string, name: string, fires: boolean): Promise<void> {
  await until(`${name} ${fires ? 'fires' : 'has resolved'}`, async () =>
    (await firing(file, machine)).includes(name) === fires ? true : undefined,
  );
}
