import { describe, expect, it } from 'vitest';
import type { HistoryRecord, OperationRecord } from '../../../../src/drills/history/history.ts';
import { createProbeStats, reportProgress } from '../../../../src/drills/running/progress.ts';
import { recordingContext } from '../../../helpers/context.ts';

const op = (complete: number, type: OperationRecord['type'], series = 'api-write-new'): OperationRecord => ({
  kind: 'op',
  series,
  process: 1,
  name: 'write',
  key: 'k',
  value: String(complete),
  invoke: complete - 5,
  complete,
  type,
});

describe('what clients see', () => {
  it('calls a series silent from its third failure in a row, since its last success', () => {
    const picture = createProbeStats();
    for (const record of [op(100, 'ok'), op(200, 'fail'), op(300, 'info')]) picture.add(record);
    expect(picture.at(350)).toEqual({ operations: 3, failed: 2, silent: [] });
    picture.add(op(400, 'fail'));
    picture.add(op(410, 'ok', 'api-read-new'));
    expect(picture.at(500)).toEqual({
      operations: 5,
      failed: 3,
      silent: [{ series: 'api-write-new', sinceMs: 400 }],
    });
    picture.add(op(600, 'ok'));
    expect(picture.at(700).silent).toEqual([]);
  });

  it('counts a series that never worked from its first question', () => {
    const picture = createProbeStats();
    for (const at of [105, 205, 305]) picture.add(op(at, 'fail'));
    expect(picture.at(400).silent).toEqual([{ series: 'api-write-new', sinceMs: 300 }]);
  });
});

describe('progress of a drill', () => {
  it('reports every fault, and probe results about once a second, until stopped', () => {
    const ctx = recordingContext();
    let subscriber: (record: HistoryRecord) => void = () => {};
    let now = 0;
    const recorder = {
      now: () => now,
      subscribe: (given: typeof subscriber) => {
        subscriber = given;
        return () => {
          subscriber = () => {};
        };
      },
    };
    const end = reportProgress(ctx, recorder, { scenario: 's', repetition: 2 });
    for (now = 50; now <= 2_500; now += 50) subscriber(op(now, 'ok'));
    subscriber({
      kind: 'fault',
      t: now,
      id: '1',
      fault: 'process-kill',
      targets: ['cp1'],
      phase: 'injected',
      title: 'T',
    });
    end();
    subscriber(op(9_000, 'ok'));
    expect(ctx.events.map(({ code, data }) => [code, 'operations' in data ? data.operations : 0])).toEqual([
      ['drill.progress', 20],
      ['drill.progress', 40],
      ['drill.fault', 0],
    ]);
  });
});
