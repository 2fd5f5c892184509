// Points as a quarter of an hour of watching gives them, without chance: the same every time.
import type { Point, SeriesId } from '../../../src/dashboard/monitor/picture.ts';

const STEP_MS = 5000;
const COUNT = 180;

/**
 * Curves that end at `now`. `silentMs`: for so long, five minutes before the end, the endpoint did not answer, and
 * the leader changed.
 */
export function curves(members: readonly string[], now: number, silentMs = 0): readonly Point[] {
  const faultMs = now - 5 * 60_000;
  return Array.from({ length: COUNT }, (_, index) => now - (COUNT - 1 - index) * STEP_MS).flatMap((t, index) => {
    const isUnresponsive = t >= faultMs && t < faultMs + silentMs;
    const of = (series: SeriesId, value: (place: number) => number | null): Point => ({
      t,
      series,
      values: Object.fromEntries(members.map((name, place) => [name, value(place)])),
    });
    return [
      {
        t,
        series: 'api-latency',
        values: { endpoint: isUnresponsive ? null : 4 + wave(index, 3) * 3 + (index % 37 === 0 ? 9 : 0) },
      },
      of('etcd-fsync', (place) => (isUnresponsive && place === 0 ? null : 1.4 + wave(index + place * 31, 5) * 1.1)),
      of('etcd-leader-changes', (place) => (t > faultMs && silentMs > 0 ? 2 : 1) + place * 0),
      of('etcd-db-size', (place) => 4_194_304 + Math.floor(index / 45) * 262_144 + place * 65_536),
    ];
  });
}

/** Between 0 and 1, uneven enough to look measured. */
function wave(index: number, pace: number): number {
  return (Math.sin(index / pace) + Math.sin(index * 1.7) + Math.sin(index / (pace * 4.3)) + 3) / 6;
}
