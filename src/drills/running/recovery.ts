// The wait for a healthy cluster after a fault. A recovering cluster is short of CPU time, so the drill takes little.
import { awaitHealthy, type Health } from '../../cluster/health/await-healthy.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Context } from '../../core/context.ts';
import { sleep } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { History } from '../history/history.ts';
import { selectSeries } from '../judging/measure.ts';
import type { MetricQuery } from '../judging/report-model.ts';
import { faultSpans } from '../judging/signs.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { LiveHistory } from './watching.ts';

/** The series and states whose further records can change a verdict. Their probes must keep their rate. */
export function stillJudged(history: History, { expects }: Scenario): readonly string[] {
  const faults = faultSpans(history);
  const isHealed = faults.length > 0 && faults.every(({ healedMs }) => healedMs !== undefined);
  return expects.flatMap(({ metric }) => {
    if (metric.name === 'changes') return [metric.what];
    if (isHealed && endsWithFault(metric)) return [];
    return 'series' in metric ? selectSeries(history, metric) : [];
  });
}

function endsWithFault(metric: MetricQuery): boolean {
  if (metric.name === 'outage') return metric.during === 'fault';
  return metric.name === 'acknowledged' || metric.name === 'quickest';
}

/** A probe may fail for a reason of its own, so it delays a health check by no more than this. */
const MAX_DELAY_MS = 15_000;
const POLL_MS = 200;

/** Like awaitHealthy, but rarely checks a cluster whose probes show that it is not healthy. Throws ABORTED. */
export async function awaitRecovery(ctx: Context, fleet: Fleet, live: LiveHistory): Promise<Health> {
  await awaitProbes(ctx, fleet, live);
  return awaitHealthy(ctx, fleet, {
    condition: 'the cluster is healthy after the drill',
    observeCluster: async (own) => {
      await awaitProbes(own, fleet, live);
      return observe(own, fleet);
    },
  });
}

async function awaitProbes(ctx: Context, { machines }: Fleet, live: LiveHistory): Promise<void> {
  const end = live.now() + MAX_DELAY_MS;
  while (machines.some(({ name }) => live.isDown(name)) && live.now() < end) await sleep(POLL_MS, ctx);
}
