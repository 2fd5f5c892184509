import { expect, it } from 'vitest';
import { refuseCiliumJump } from '../../../../src/change/engine/guards/versions.ts';
import { type History, KEPT_RUNS, refuseOlderQuorate, withRun } from '../../../../src/change/records/history.ts';

const run = (index: number, quorate = '0.2.0') => ({
  startedAt: `${index}`,
  who: 'a@b',
  verb: 'up',
  quorate,
  outcome: 'ok',
  what: 'x'.repeat(5000),
});

it('the history has a fixed size, and remembers the newest quorate beyond it', () => {
  let history: History = withRun({ runs: [] }, run(0, '0.10.0'));
  for (let index = 1; index < 500; index++) history = withRun(withRun(history, run(index)), run(index));
  expect([history.version, history.runs.length, history.runs[0]?.startedAt]).toEqual(['0.10.0', KEPT_RUNS, '499']);
  expect(JSON.stringify(history).length).toBeLessThan(50_000);
  expect(() => refuseOlderQuorate(history, '0.9.0')).toThrow('quorate 0.10.0 has changed this cluster');
  expect(() => refuseOlderQuorate(history, '0.10.0')).not.toThrow();
});

it('a version that cannot be read does not count as absent', () => {
  expect(() => refuseOlderQuorate({ version: 'ten', runs: [] })).toThrow('cannot read the entry version');
  expect(() => refuseOlderQuorate({ runs: [] })).not.toThrow();
});

it('Cilium moves one minor version at a time', () => {
  expect(() => refuseCiliumJump('registry:5000/cilium:v1.18.2@sha256:0', 'v1.20.5')).toThrow('from v1.18 to v1.20.5');
  expect(() => refuseCiliumJump('cilium:v1.19.0', 'v1.20.5')).not.toThrow();
});
