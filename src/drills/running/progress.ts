// What users see while a drill runs: faults as they come, and what clients see about once a second.
import type { Context } from '../../core/context.ts';
import type { EventData } from '../../core/events.ts';
import type { HistoryRecord } from '../history/history.ts';
import type { FileRecorder } from '../history/recorder.ts';

/** Consecutive failures after which a series counts as not responding. */
const FAILING_AFTER = 3;
const EVERY_MS = 1_000;

/** Reports until the returned function is called. */
export function reportProgress(
  ctx: Pick<Context, 'emit'>,
  recorder: Pick<FileRecorder, 'now' | 'subscribe'>,
  { scenario, repetition }: { readonly scenario: string; readonly repetition: number },
): () => void {
  const picture = createProbeStats();
  let lastMs = 0;
  return recorder.subscribe((record) => {
    if (record.kind === 'fault') {
      const { fault, title, targets, phase } = record;
      ctx.emit('drill.fault', { scenario, repetition, fault, title, targets, phase });
    }
    picture.add(record);
    const now = recorder.now();
    if (now - lastMs < EVERY_MS) return;
    lastMs = now;
    ctx.emit('drill.progress', { scenario, repetition, ...picture.at(now) });
  });
}

type ProbePicture = Pick<EventData['drill.progress'], 'operations' | 'failed' | 'silent'>;

/** Counts operations, and how long series have not responded. */
export function createProbeStats(): { add(record: HistoryRecord): void; at(nowMs: number): ProbePicture } {
  /** `sinceMs`: the end of the last success, or the first request. */
  const series = new Map<string, { failuresInARow: number; sinceMs: number }>();
  let operations = 0;
  let failed = 0;
  return {
    add: (record) => {
      if (record.kind !== 'op') return;
      const known = series.get(record.series) ?? { failuresInARow: 0, sinceMs: record.invoke };
      series.set(record.series, known);
      operations += 1;
      if (record.type === 'ok') {
        known.failuresInARow = 0;
        known.sinceMs = record.complete;
        return;
      }
      known.failuresInARow += 1;
      failed += 1;
    },
    at: (nowMs) => ({
      operations,
      failed,
      silent: [...series]
        .filter(([, { failuresInARow }]) => failuresInARow >= FAILING_AFTER)
        .map(([name, { sinceMs }]) => ({ series: name, sinceMs: Math.round(nowMs - sinceMs) })),
    }),
  };
}
