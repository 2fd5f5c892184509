import { expect, it } from 'vitest';
import type { HistoryRecord } from '../../../../src/drills/history/history.ts';
import type { Recorder } from '../../../../src/drills/history/recorder.ts';
import { recordProbeOverhead } from '../../../../src/drills/probes/ticker.ts';
import { eventually } from '../../../helpers/eventually.ts';

it('the cost of probing is recorded with the idle time of the host', async () => {
  const records: HistoryRecord[] = [];
  const recorder = { now: () => performance.now(), write: (record: HistoryRecord) => records.push(record) };
  const running = recordProbeOverhead(recorder as unknown as Recorder);
  await eventually(() => expect(records.length).toBeGreaterThan(0));
  await running.stop();
  const [record] = records;
  expect(record).toMatchObject({ kind: 'cost', cpu: expect.any(Number), lagMs: expect.any(Number) });
  const { hostIdle = -1 } = record as { hostIdle?: number };
  expect(hostIdle).toBeGreaterThanOrEqual(0);
  expect(hostIdle).toBeLessThanOrEqual(1);
});
