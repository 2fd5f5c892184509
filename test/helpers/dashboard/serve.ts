// The real server with a recorded state in place of a cluster.

import { readAssets } from '../../../src/dashboard/server/assets.ts';
import { type Dashboard, startDashboard } from '../../../src/dashboard/server/listen.ts';
import { etcdMachines } from '../../../src/spec/types.ts';
import { curves } from './curves.ts';
import { recordsOf } from './records.ts';
import { type Replay, replay } from './replay.ts';
import type { State } from './states.ts';

/** A page that shows what it is told to. */
export interface Served extends Dashboard {
  readonly source: Replay;
}

/** Serves the built page (`assets`: its directory) with a state, moved to the present, and curves around it. */
export async function serveState(
  { spec, picture, activity = [], connections }: State,
  assets: string,
  started?: (scenario: string) => void,
): Promise<Served> {
  const now = Date.now();
  const shift = now - picture.takenAtMs;
  const since = picture.survivesSinceMs === undefined ? {} : { survivesSinceMs: picture.survivesSinceMs + shift };
  const alerts = picture.alerts?.map((alert) => ({ ...alert, activeAtMs: alert.activeAtMs + shift }));
  const members = etcdMachines(spec).map(({ name }) => name);
  const isWhole = picture.status.quorum.survives === picture.status.quorum.designed;
  const source = replay({
    pictures: [{ ...picture, ...since, ...(alerts === undefined ? {} : { alerts }), takenAtMs: now }],
    points: curves(members, now, isWhole ? 0 : 25_000),
    activity: activity.map((line) => ({ ...line, t: line.t + shift })),
  });
  const records = await recordsOf(spec, now, started);
  const parts = { cluster: spec.name, source, records, assets: await readAssets(assets) };
  const recorded = connections === undefined ? {} : { connections: { latest: () => connections(Date.now()) } };
  const dashboard = await startDashboard({ ...parts, ...recorded }, { port: 0 });
  // As the watcher does. Without new pictures, the page turns grey.
  const beat = setInterval(() => {
    source.tell({ type: 'picture', data: { ...source.current(), takenAtMs: Date.now() } });
  }, 5_000).unref();
  return { ...dashboard, source, close: () => dashboard.close().finally(() => clearInterval(beat)) };
}
