// One fault proves a drill and the alerts that docs/reference/alerts.md names for it.
// An alert that has been pending for a minute counts. test/addons/monitoring/rules.test.ts checks the real `for` times.
import { statfs } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { drillArguments, FIRED_BY, type FiringDrill } from '../../../scripts/docs/fired-by.ts';
import { stateDir } from '../../../src/core/files/paths.ts';
import { alertsOf } from '../../../src/node/addons/monitoring/rules.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { json, WORKERS } from '../cli.ts';
import { activeSince, askPrometheus, type SeenAlert } from '../clients/prometheus.ts';
import { DEADLINE_MS, until } from '../wait.ts';
import { expectCorrect, scenariosRun, verdictOf } from './drill-report.ts';

/** Each look starts a program, which takes CPU time from the cluster. */
const POLL = { everyMs: 10_000 };
/** EtcdProposalsFail fires for this long after the last failed write. */
const LOOKBACK_MS = 15 * 60_000;

const SHORT_FOR_SECONDS = 60;

/** The `for` time of each alert. */
const FOR_SECONDS: ReadonlyMap<string, number> = new Map(
  alertsOf(makeSpec()).map(({ alert, for: time = '0s' }) => [
    alert,
    Number.parseInt(time, 10) * (time.endsWith('m') ? 60 : 1),
  ]),
);
const shortFor = (alert: string) => Math.min(FOR_SECONDS.get(alert) ?? 0, SHORT_FOR_SECONDS);
const savedMinutes = (alert: string) => Math.floor(((FOR_SECONDS.get(alert) ?? 0) - shortFor(alert)) / 60);

/** A drill with all alerts that it is to fire; it lasts as long as the slowest of them takes. */
interface Case extends FiringDrill {
  readonly alerts: readonly string[];
}

function cases(): readonly Case[] {
  const byDrill = new Map<string, Case>();
  for (const [alert, by] of Object.entries(FIRED_BY)) {
    if ('why' in by) continue;
    const before = byDrill.get(by.drill);
    const holdMinutes = Math.max(before?.holdMinutes ?? 0, (by.holdMinutes ?? 0) - savedMinutes(alert));
    byDrill.set(by.drill, {
      ...by,
      ...(holdMinutes === 0 ? {} : { holdMinutes }),
      alerts: [...(before?.alerts ?? []), alert],
    });
  }
  // Those that are counted over an hour come first: other drills add to the count.
  return [...byDrill.values()].sort((a, b) => (b.repeat ?? 0) - (a.repeat ?? 0));
}

interface Entry {
  readonly name: string;
  readonly beyond?: string;
  readonly skipped?: string;
}

/** What this cluster lacks for a drill: a clock for each machine, a kernel with netem, free space. */
async function lackFor(drill: string): Promise<string | undefined> {
  const { bavail, blocks } = await statfs(stateDir());
  if (drill === 'etcd-disk-full' && bavail / blocks < 0.1) return "this host's disk already fires its alerts";
  const { scenarios } = await json<{ scenarios: readonly Entry[] }>('drill', 'list', '--probe');
  return scenarios.find(({ name, beyond }) => name === drill && beyond === undefined)?.skipped;
}

/** Pending and firing alerts, from whichever worker answers. */
async function activeNow(file: string): Promise<readonly string[]> {
  for (const worker of WORKERS) {
    const data = await askPrometheus<{ alerts: readonly SeenAlert[] }>(file, worker, 'alerts').catch(() => undefined);
    if (data !== undefined) return data.alerts.map(({ labels }) => labels.alertname ?? '');
  }
  return [];
}

/** What an earlier drill has fired proves nothing. */
async function untilQuiet(file: string, alerts: readonly string[]): Promise<void> {
  const isQuiet = async () => {
    const names = await activeNow(file);
    expect(names).toContain('Watchdog');
    expect(names.filter((name) => alerts.includes(name))).toEqual([]);
    return true;
  };
  await until('none of its alerts is active', isQuiet, { ...POLL, deadlineMs: LOOKBACK_MS + DEADLINE_MS });
}

/** Those of addons/monitoring/alerts. addons/monitoring/fired has the others. */
export const COMMON_DRILLS: readonly string[] = ['haproxy-down', 'worker-power-off'];

/** `fileOf` returns the cluster's file, with monitoring. */
export function itFiresAlerts(fileOf: () => string, isWanted: (drill: string) => boolean): void {
  it.for(cases().filter(({ drill }) => isWanted(drill)))('$drill fires $alerts', async (drill, { skip }) => {
    const [file, lacking] = [fileOf(), await lackFor(drill.drill)];
    skip(lacking !== undefined, lacking);
    await untilQuiet(file, drill.alerts);
    const startMs = Date.now();
    const report = await verdictOf(...drillArguments(drill), '--light-probes', '--yes', '-f', file);
    expect(scenariosRun(report)).toHaveLength(1);
    await expectCorrect(report);
    // Prometheus counts the last repetition one scrape later, and a replica that was off has a gap.
    const seen = new Set<string>();
    const allSeen = async () => {
      for (const worker of WORKERS)
        for (const [name, seconds] of await activeSince(file, worker, startMs))
          if (seconds >= shortFor(name)) seen.add(name);
      expect(drill.alerts.filter((alert) => !seen.has(alert))).toEqual([]);
      return true;
    };
    await until('its alerts have fired', allSeen, POLL);
  });
}
