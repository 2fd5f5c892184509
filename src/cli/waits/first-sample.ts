import { openFleet } from '../../change/open/open-fleet.ts';
import { followedFleet } from '../../dashboard/monitor/inspection.ts';
import { type Watch, watchCluster } from '../../dashboard/monitor/watch.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { readSpec, type Session } from '../session.ts';

/**
 * Starts watching the session's cluster, and shows progress until the first sample: a machine that is down delays it
 * by a few seconds. Throws ABORTED and the errors of Session.spec.
 */
export async function watchUntilFirstSample({ ctx, spec, options }: Session, signal: AbortSignal): Promise<Watch> {
  const cluster = await spec();
  const start = Date.now();
  const say = (state: 'running' | 'ok') =>
    ctx.emit('condition.changed', {
      condition: 'the first status of the cluster',
      state,
      elapsedMs: Date.now() - start,
    });
  say('running');
  try {
    const own = { ...ctx, signal: AbortSignal.any([ctx.signal, signal]) };
    const open = (wanted: ClusterSpec) => openFleet(own, wanted);
    const fleet = open(cluster);
    const source = await followedFleet(fleet, (quiet) => readSpec({ ctx: quiet, options }), open);
    return await watchCluster(own, fleet, source);
  } finally {
    say('ok');
  }
}
