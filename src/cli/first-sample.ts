import { openFleet } from '../change/open-cluster.ts';
import { type Watch, watchCluster } from '../dashboard/monitor/watch.ts';
import type { Session } from './session.ts';

/**
 * Begins to watch the session's cluster, and says so while the first look lasts: a machine that is off makes it some
 * seconds. Throws as Session.spec, ABORTED.
 */
export async function watchFirst({ ctx, spec }: Session, signal: AbortSignal): Promise<Watch> {
  const cluster = await spec();
  const start = Date.now();
  const say = (state: 'running' | 'ok') =>
    ctx.emit('condition.changed', { condition: 'a first look at the cluster', state, elapsedMs: Date.now() - start });
  say('running');
  try {
    const own = { ...ctx, signal: AbortSignal.any([ctx.signal, signal]) };
    return await watchCluster(own, openFleet(own, cluster));
  } finally {
    say('ok');
  }
}
