// The curves of the dashboard.
import type { MachineSample, MemberSample } from './links/sample.ts';
import type { Point, SeriesId } from './picture.ts';

/** How far back curves go, milliseconds. */
export const SERIES_RETENTION_MS = 15 * 60_000;

/** Adds points and drops those that are too old. */
export function appendPoints(series: readonly Point[], points: readonly Point[], nowMs: number): readonly Point[] {
  const oldest = nowMs - SERIES_RETENTION_MS;
  // Points are in order, so usually at most one round is dropped.
  const from = series.findIndex(({ t }) => t >= oldest);
  return [...(from < 0 ? [] : series.slice(from)), ...points];
}

/** One round of probes: the samples of the etcd machines, and the last read through the endpoint. */
export interface SampleRound {
  readonly t: number;
  /** By machine; undefined if the machine or its member does not respond. */
  readonly members: Readonly<Record<string, MemberSample | undefined>>;
  /** Milliseconds; null: no answer. */
  readonly latencyMs: number | null;
}

/** The member in a sample, if the member responded. */
export function memberSampleOf(sample: MachineSample | 'silent' | undefined): MemberSample | undefined {
  const member = sample === 'silent' ? undefined : sample?.member;
  return member === 'down' ? undefined : member;
}

/** The points of a round. Means are computed against the previous round. */
export function pointsOf(round: SampleRound, before: SampleRound | undefined): readonly Point[] {
  const values = (series: SeriesId, read: (member: MemberSample, name: string) => number | undefined): Point => ({
    t: round.t,
    series,
    values: Object.fromEntries(
      Object.entries(round.members).map(([name, member]) => [name, (member && read(member, name)) ?? null]),
    ),
  });
  return [
    values('etcd-fsync', (member, name) => meanFsyncMs(member, before?.members[name])),
    values('etcd-leader-changes', ({ leaderChanges }) => leaderChanges),
    values('etcd-db-size', ({ dbSizeBytes }) => dbSizeBytes),
    { t: round.t, series: 'api-latency', values: { endpoint: round.latencyMs } },
  ];
}

/** undefined: nothing was synced, or the member has restarted and counts from zero. */
function meanFsyncMs(now: MemberSample, before: MemberSample | undefined): number | undefined {
  const count = (now.fsyncs ?? 0) - (before?.fsyncs ?? Number.NaN);
  const seconds = (now.fsyncSeconds ?? 0) - (before?.fsyncSeconds ?? Number.NaN);
  return count > 0 && seconds >= 0 ? (1000 * seconds) / count : undefined;
}
