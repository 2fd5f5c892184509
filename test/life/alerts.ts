// A healthy cluster pages nobody.
import { expect } from 'vitest';
import { CLUSTER_FILE } from '../support/cli.ts';
import { askPrometheus, type SeenAlert } from '../support/clients/prometheus.ts';
import { IS_SLOW_HOST } from '../support/clusters.ts';
import { until } from '../support/wait.ts';
import { print } from './step.ts';

/** All hosts share two cores and one physical disk. */
const OF_SHARED_HOST = ['EtcdSlowDisk', 'EtcdSlowCommits', 'EtcdRequestsSlow', 'EtcdPeersSlow', 'ApiServerSlow'];
/** These count events of the last 2 to 60 minutes, so they rightly remember the test's own faults. */
const OF_EARLIER_FAULTS = [
  'EtcdLeaderChanges',
  'EtcdProposalsFail',
  'EtcdRequestsFail',
  'ApiServerErrors',
  'ControllerManagerLeaderChanges',
  'SchedulerLeaderChanges',
  'VirtualIpFlaps',
  'LinkFlaps',
  // Steps put both web pods on one worker.
  'ReplicasOnOneNode',
];

const NOT_CHECKED = 'alerts: not checked, because monitoring is off';

interface Expectation {
  readonly hasHadFaults: boolean;
  /** Also waits until no alert is pending, because some fire only after half an hour. */
  readonly isAtRest: boolean;
}

const ask = <T>(path: string): Promise<T> => askPrometheus<T>(CLUSTER_FILE, 'cp1', path);
const nameOf = ({ labels }: SeenAlert): string => labels.alertname ?? '';

/** Waits until Prometheus has an alert with these labels. `state`: the one in which it must first be seen. */
export async function expectAlert(wanted: Readonly<Record<string, string>>, state?: 'firing'): Promise<void> {
  if (IS_SLOW_HOST) return print(NOT_CHECKED);
  const find = async () => {
    const { alerts } = await ask<{ alerts: readonly SeenAlert[] }>('alerts');
    return alerts.find(({ labels }) => Object.entries(wanted).every(([name, value]) => labels[name] === value));
  };
  const alert = await until(`${wanted.alertname} is active`, find, { everyMs: 5_000 });
  if (state !== undefined) expect(alert.state).toBe(state);
}

/** A rule without samples is quiet too. */
async function expectEveryTargetScraped(): Promise<void> {
  const query = encodeURIComponent('min(up) == 1 and min(count_over_time(up[2m])) > 1');
  expect((await ask<{ result: readonly unknown[] }>(`query?query=${query}`)).result, 'all targets').toHaveLength(1);
}

export async function expectOnlyWatchdog({ hasHadFaults, isAtRest }: Expectation): Promise<void> {
  if (IS_SLOW_HOST) return print(NOT_CHECKED);
  const explained = [...OF_SHARED_HOST, ...(hasHadFaults ? OF_EARLIER_FAULTS : [])];
  const check = async () => {
    if (isAtRest) await expectEveryTargetScraped();
    const { alerts } = await ask<{ alerts: readonly SeenAlert[] }>('alerts');
    const active = alerts.filter(({ state }) => isAtRest || state === 'firing');
    const others = active.filter((alert) => !explained.includes(nameOf(alert)));
    expect(others.map(nameOf), JSON.stringify(others.map(({ labels }) => labels))).toEqual(['Watchdog']);
    return new Set(alerts.filter(({ state }) => state === 'firing').map(nameOf));
  };
  const firing = await until('only Watchdog fires', check, { everyMs: 5_000 });
  print(`alerts: ${[...firing].sort().join(', ')}`);
}
