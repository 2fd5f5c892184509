import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { OperationRecord } from '../../../../src/drills/history/history.ts';
import type { Client, Operation, Reply } from '../../../../src/drills/probes/operation.ts';
import { clientIdAllocator, reduceRate, type Series, startTicking } from '../../../../src/drills/probes/ticker.ts';
import { memoryRecorder } from './recording.ts';

const OK: Reply = { kind: 'answer', status: 200, body: '' };
const LOST: Reply = { kind: 'none', wasSent: true, error: 'no answer in time' };
const EVERY_MS = 20;

// Timers and performance.now() run on a clock that only these tests move.
beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A series whose client replies after `replyMs`. */
function seriesOf(replyMs: number, reply: Reply = OK): Series {
  const client: Client = {
    ask: () => new Promise((resolve) => setTimeout(() => resolve(reply), replyMs)),
    close: () => {},
  };
  const next = (): Operation => ({
    name: 'write',
    key: 'r',
    question: { method: 'GET', path: '/' },
    read: () => ({}),
  });
  return { info: { name: 's', title: 's', connection: 'new', intervalMs: EVERY_MS }, client, next };
}

/** Ticks for `forMs`, the first time after 5 ms, and returns what was recorded. */
async function record(forMs: number, series: Series, recorder = memoryRecorder()) {
  const running = startTicking(series, recorder, clientIdAllocator(), 5);
  await vi.advanceTimersByTimeAsync(forMs);
  const stopped = running.stop();
  await vi.runAllTimersAsync();
  await stopped;
  const records = recorder.records as OperationRecord[];
  return {
    records,
    begins: records.map(({ invoke }) => invoke).sort((a, b) => a - b),
    processes: new Set(records.map(({ process }) => process)),
  };
}

function overlaps(records: readonly OperationRecord[]): number {
  const sorted = [...records].sort((a, b) => a.invoke - b.invoke);
  return sorted.filter((one, index) =>
    sorted.slice(index + 1).some(({ process, invoke }) => process === one.process && invoke < one.complete),
  ).length;
}

describe('ticking', () => {
  it('keeps its rhythm with one process while answers are quick', async () => {
    const { begins, processes } = await record(100, seriesOf(1));
    expect(begins).toEqual([5, 25, 45, 65, 85]);
    expect(processes.size).toBe(1);
  });

  it('asks at a fifth of the rate when it is light', async () => {
    const { begins } = await record(250, reduceRate(seriesOf(1)));
    expect(begins).toEqual([5, 105, 205]);
  });

  it('asks every two seconds when it is slow, and at its full rate from a failure to the third success', async () => {
    const replies = [OK, OK, OK, OK, LOST, OK, LOST];
    const client: Client = { ask: async () => replies.shift() ?? OK, close: () => {} };
    const { begins } = await record(7_000, { ...seriesOf(1), client, isSlow: () => true });
    expect(begins).toEqual([5, 25, 45, 2_045, 4_045, 4_065, 4_085, 4_105, 4_125, 4_145, 6_145]);
  });

  it('begins as many at once as it is told, each by a process of its own', async () => {
    const { records, begins, processes } = await record(50, { ...seriesOf(1), atOnce: 3 });
    expect(begins).toEqual([5, 5, 5, 25, 25, 25, 45, 45, 45]);
    expect(processes.size).toBe(3);
    expect(overlaps(records)).toBe(0);
  });

  it('keeps its rhythm while answers are slow: other processes take the next ticks, each one operation at a time', async () => {
    const { records, begins, processes } = await record(300, seriesOf(90));
    expect(begins).toEqual(Array.from({ length: 15 }, (_, tick) => 5 + tick * EVERY_MS));
    expect(processes.size).toBe(5);
    expect(overlaps(records)).toBe(0);
  });

  it('does not make up for ticks missed on a busy CPU', async () => {
    const recorder = memoryRecorder();
    let lostMs = 0;
    const late = { ...recorder, now: () => recorder.now() + lostMs };
    setTimeout(() => {
      lostMs = 1_000;
    }, 50);
    const { begins } = await record(100, seriesOf(1), late);
    expect(begins).toEqual([5, 25, 45, 1_065, 1_085]);
  });

  it('does not use a process again whose operation may have happened', async () => {
    const { records, processes } = await record(300, seriesOf(1, LOST));
    expect(records.every(({ type }) => type === 'info')).toBe(true);
    expect(processes.size).toBe(records.length);
  });

  it('leaves ticks out rather than have more than twelve outstanding', async () => {
    const { records } = await record(400, seriesOf(600));
    expect(records).toHaveLength(12);
  });

  it('records operations that were running when it was stopped', async () => {
    const { records } = await record(50, seriesOf(200));
    expect(records.map(({ invoke, complete }) => complete - invoke)).toEqual([200, 200, 200]);
  });

  it('asks nothing when there is nothing to ask', async () => {
    const { records } = await record(100, { ...seriesOf(1), next: () => undefined });
    expect(records).toEqual([]);
  });
});
