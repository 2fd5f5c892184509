// Shows that a fence watcher is alive, and what it covers: a Lease for `status` and `assess`, metrics for alerts.

import { operatorName } from '../change/records/history.ts';
import { type Cover, renewWatcherLease } from '../cluster/fencing/fence-watcher.ts';
import type { Context } from '../core/context.ts';
import { runScript } from '../node/scripts/script.ts';
import publishHeartbeat from './fence-watcher-metric.sh';
import type { Sample } from './situation.ts';

const METRIC_DEADLINE_MS = 10_000;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function publishWatcherState(ctx: Context, { fleet, kube, afterMs }: Sample, cover: Cover): Promise<void> {
  await renewWatcherLease(kube, { holder: operatorName(), afterSeconds: Math.ceil(afterMs / 1000), ...cover });
  if (!fleet.spec.fencing?.expectWatcher || !fleet.spec.monitoring.enabled) return;
  const failed = cover.problems.map(({ node }) => node);
  const args = [failed.join(' '), cover.unfenceable.join(' ')];
  // Not awaited: one control plane is enough, and the alert reports it if none is reached.
  for (const plane of fleet.controlPlanes)
    runScript(ctx, plane, publishHeartbeat, args, { timeoutMs: METRIC_DEADLINE_MS }).catch(() => {});
}
