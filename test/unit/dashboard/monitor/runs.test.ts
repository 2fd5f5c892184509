import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { EventData } from '../../../../src/core/events.ts';
import type { Activity, Update } from '../../../../src/dashboard/monitor/picture.ts';
import { followRuns, type RunFollower } from '../../../../src/dashboard/monitor/runs/follow.ts';
import { eventually } from '../../../helpers/eventually.ts';

/** As often as journals are read. */
const POLL_MS = 1_000;

let dir: string;
let follower: RunFollower;
let told: Update[];
const line = <C extends keyof EventData>(code: C, data: EventData[C], t = 1) =>
  `${JSON.stringify({ t, code, data })}\n`;
const texts = () => told.flatMap(({ type, data }) => (type === 'activity' ? [(data as Activity).text] : []));

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  dir = mkdtempSync(join(tmpdir(), 'quorate-runs-'));
  told = [];
});
afterEach(() => {
  follower.close();
  vi.useRealTimers();
  rmSync(dir, { recursive: true });
});

it('follows the growing journal of any run, and ignores other clusters', async () => {
  const start = (cluster: string) => line('run.started', { verb: 'drill run', cluster, pid: process.pid }, Date.now());
  follower = followRuns('demo', (update) => void told.push(update), dir);
  const path = join(dir, '20261120T193000.123Z-drill-run-demo.ndjson');
  writeFileSync(path, start('demo'));
  const fault = {
    scenario: 's',
    repetition: 1,
    fault: 'kill',
    title: 'kube-apiserver of cp2 gets SIGKILL',
    targets: ['cp2'],
  };
  const whole = line('drill.fault', { ...fault, phase: 'injected' });
  await eventually(() => expect(texts()).toEqual(['quorate drill run started']), POLL_MS);
  appendFileSync(path, whole.slice(0, 30));
  appendFileSync(path, whole.slice(30) + line('run.finished', { outcome: 'ok', durationMs: 2_000 }));
  await eventually(() => expect(texts()).toHaveLength(3), POLL_MS);
  expect(texts().slice(1)).toEqual(['injected: kube-apiserver of cp2 gets SIGKILL', 'ended: ok, after 2.0 s']);
  await eventually(() => expect(told.filter(({ type }) => type === 'runs')).toHaveLength(2), POLL_MS);
  expect(follower.recent()[1]).toMatchObject({ fault: 'injected', level: 'info' });
  writeFileSync(join(dir, '20261120T193100.123Z-up-a-demo.ndjson'), start('a-demo'));
  writeFileSync(
    join(dir, '20261120T193200.123Z-up-demo.ndjson'),
    line('run.finished', { outcome: 'ok', durationMs: 1_000 }),
  );
  await eventually(() => expect(texts()).toHaveLength(4), POLL_MS);
  expect(texts()[3]).toBe('ended: ok, after 1.0 s');
});
