// Each drill that docs/reference/alerts.md names, and the alerts that it fires. An alert that has been pending for a
// minute counts: with `for: 1m` it would fire. test/monitoring/rules.test.ts checks the real `for` times.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { drillArguments, FIRED_BY, type FiringDrill } from '../../scripts/docs/fired-by.ts';
import { alertsOf } from '../../src/node/monitoring/rules.ts';
import { makeSpec } from '../helpers/spec.ts';
import { CLUSTER_FILE, json, mustRun, quorate, WORKERS } from '../support/cli.ts';
import { useSharedCluster } from '../support/health.ts';
import { activeSince, askPrometheus, type SeenAlert } from '../support/prometheus.ts';
import { variant } from '../support/variant.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';

useSharedCluster();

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

let file = '';
/** What this cluster lacks for a drill, by its name: a clock for each machine, a kernel with netem. */
let lacks: ReadonlyMap<string, string>;
beforeAll(async () => {
  file = await variant((document) => document.setIn(['spec', 'monitoring'], { enabled: true }));
  await mustRun(['apply', '--yes', '-f', file]);
  const { scenarios } = await json<{ scenarios: readonly Entry[] }>('drill', 'list', '--probe');
  lacks = new Map(
    scenarios.flatMap(({ name, beyond, skipped }) =>
      skipped === undefined || beyond !== undefined ? [] : [[name, skipped]],
    ),
  );
});
afterAll(() => mustRun(['apply', '--yes', '-f', CLUSTER_FILE]));

/** Pending and firing alerts, from whichever worker answers. */
async function activeNow(): Promise<readonly string[]> {
  for (const worker of WORKERS) {
    const data = await askPrometheus<{ alerts: readonly SeenAlert[] }>(file, worker, 'alerts').catch(() => undefined);
    if (data !== undefined) return data.alerts.map(({ labels }) => labels.alertname ?? '');
  }
  return [];
}

/** What an earlier drill has fired proves nothing. */
async function untilQuiet(alerts: readonly string[]): Promise<void> {
  const isQuiet = async () => {
    const names = await activeNow();
    expect(names).toContain('Watchdog');
    expect(names.filter((name) => alerts.includes(name))).toEqual([]);
    return true;
  };
  await until('none of its alerts is active', isQuiet, { ...POLL, deadlineMs: LOOKBACK_MS + DEADLINE_MS });
}

describe('a drill', () => {
  it.for(cases())('$drill fires $alerts', async (drill, { skip }) => {
    const lacking = lacks.get(drill.drill);
    skip(lacking !== undefined, lacking);
    await untilQuiet(drill.alerts);
    const startMs = Date.now();
    const { exitCode, stdout, stderr } = await quorate([
      ...drillArguments(drill),
      '--light-probes',
      '--yes',
      '-f',
      file,
    ]);
    // 8 and 9 are verdicts over what clients saw, whose limits are for faults of seconds.
    expect([0, 8, 9], `${stdout}\n${stderr}`).toContain(exitCode);
    // A drill also ends with a verdict when its probes fail before the fault.
    expect(stdout).not.toContain('no steady state was recorded');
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
});
