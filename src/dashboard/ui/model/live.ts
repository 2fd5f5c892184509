// What the page knows, and how each update changes it.

import type { RunSummary } from '../../../change/records/run-report.ts';
import type { Activity, ClusterState, Point, SeriesId, Update } from '../../monitor/picture.ts';

/** lost: it reconnects. ended: the server no longer knows this page. */
export type ConnectionState = 'connecting' | 'live' | 'lost' | 'ended';

/** The page's state. Unchanged parts keep their object identity. */
export interface LiveState {
  readonly link: ConnectionState;
  /** When the last new picture arrived, by the browser's clock. */
  readonly heardAtMs: number;
  readonly picture?: ClusterState;
  readonly points: Readonly<Partial<Record<SeriesId, readonly Point[]>>>;
  /** Oldest first. */
  readonly activity: readonly Activity[];
  /** Absent until they are loaded. */
  readonly runs?: readonly RunSummary[];
}

export const INITIAL_STATE: LiveState = { link: 'connecting', heardAtMs: 0, points: {}, activity: [] };

/** Matches the server's retention. */
export const RETENTION_MS = 15 * 60_000;
const KEPT_LINES = 400;

export function withUpdate(live: LiveState, update: Update): LiveState {
  switch (update.type) {
    case 'picture':
      return { ...live, picture: update.data };
    case 'points':
      return { ...live, points: withPoints(live.points, update.data) };
    case 'activity':
      return { ...live, activity: [...live.activity, update.data].slice(-KEPT_LINES) };
    case 'runs':
      return { ...live, runs: update.data };
  }
}

/** In order, without old points and duplicates. */
export function withPoints(before: LiveState['points'], added: readonly Point[]): LiveState['points'] {
  const changed = [...new Set(added.map(({ series }) => series))];
  const merged = changed.map((series): [SeriesId, readonly Point[]] => {
    const known = before[series] ?? [];
    const times = new Set(known.map(({ t }) => t));
    const more = added.filter((point) => point.series === series && !times.has(point.t));
    // Older points may be loaded after the first new ones.
    const all = [...known, ...more].sort((a, b) => a.t - b.t);
    const newest = all.at(-1)?.t ?? 0;
    return [series, all.filter(({ t }) => t > newest - RETENTION_MS)];
  });
  return { ...before, ...Object.fromEntries(merged) };
}
