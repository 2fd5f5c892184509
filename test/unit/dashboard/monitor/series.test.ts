import { describe, expect, it } from 'vitest';
import type { MemberSample } from '../../../../src/dashboard/monitor/links/sample.ts';
import {
  appendPoints,
  pointsOf,
  type SampleRound,
  SERIES_RETENTION_MS,
} from '../../../../src/dashboard/monitor/series.ts';

const member = (fsyncs: number, fsyncSeconds: number): MemberSample => ({
  hasLeader: true,
  isLeader: false,
  isLearner: false,
  leaderChanges: 0,
  fsyncs,
  fsyncSeconds,
});
const round = (t: number, members: SampleRound['members']): SampleRound => ({ t, members, latencyMs: 2.5 });

describe('the points of a round', () => {
  it('are the mean since the previous round, and null for a member that does not respond', () => {
    const before = round(1_000, { cp1: member(100, 1), cp2: member(100, 1), cp3: member(900, 9) });
    const now = round(3_000, { cp1: member(110, 1.05), cp2: undefined, cp3: member(3, 0.01) });
    expect(pointsOf(now, before)).toEqual([
      // cp3 has started anew.
      { t: 3_000, series: 'etcd-fsync', values: { cp1: expect.closeTo(5), cp2: null, cp3: null } },
      { t: 3_000, series: 'etcd-leader-changes', values: { cp1: 0, cp2: null, cp3: 0 } },
      { t: 3_000, series: 'etcd-db-size', values: { cp1: null, cp2: null, cp3: null } },
      { t: 3_000, series: 'api-latency', values: { endpoint: 2.5 } },
    ]);
  });

  it('have no mean in the first round', () => {
    expect(pointsOf(round(1, { cp1: member(1, 1) }), undefined)[0]?.values).toEqual({ cp1: null });
  });
});

describe('a series', () => {
  it('keeps a quarter of an hour', () => {
    const point = (t: number) => ({ t, series: 'api-latency', values: {} }) as const;
    const series = appendPoints([point(0), point(10)], [point(SERIES_RETENTION_MS + 5)], SERIES_RETENTION_MS + 5);
    expect(series.map(({ t }) => t)).toEqual([10, SERIES_RETENTION_MS + 5]);
    expect(appendPoints(series, [point(3 * SERIES_RETENTION_MS)], 3 * SERIES_RETENTION_MS)).toHaveLength(1);
  });
});
