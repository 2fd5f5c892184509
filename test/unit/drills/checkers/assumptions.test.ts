import { describe, expect, it } from 'vitest';
import { checkHistory } from '../../../../src/drills/checkers/index.ts';
import type { History, HistoryRecord } from '../../../../src/drills/history/history.ts';
import {
  add,
  cost,
  fault,
  final,
  header,
  history,
  lease,
  mark,
  read,
  replica,
  series,
  watch,
  write,
} from '../../../helpers/drills/build.ts';

const CHECKS = ['lost-writes', 'replicas', 'registers', 'watch', 'leases'];
const names = header({ series: [series('s'), series('stream', 'stream')] });
const basis: readonly HistoryRecord[] = [
  ...[write(0, 1, 'a', { process: 1, revision: 11 }), read(2, 3, 'a', { process: 1 }), add(4, 5, 'x', { process: 1 })],
  ...[watch(0, 'listed', 10), watch(2, 'put', 11, 'r', 'a'), lease(1, {}), cost(50, 1)],
  ...[mark(6, 'steady'), mark(100, 'probing-ended'), final(110, ['x']), replica('cp1')],
];
const without = (gone: (record: HistoryRecord) => boolean) => basis.filter((record) => !gone(record));
/** Names of the checks that do not pass, with their verdicts. */
const bad = (recorded: History) =>
  checkHistory(recorded).flatMap(({ check, verdict }) => (verdict === 'pass' ? [] : [`${check} ${verdict}`]));
const judged = (...records: readonly HistoryRecord[]) => bad(history(names, ...records));

it('assumptions are checked first, and all hold for a valid history', () => {
  const results = checkHistory(history(names, ...basis));
  const order = ['recording', 'processes', 'values', 'clock', 'probes', ...CHECKS];
  expect(results.map(({ check }) => check)).toEqual(order);
  expect(results.map(({ verdict }) => verdict)).toEqual(order.map(() => 'pass'));
});

describe('a broken assumption makes dependent checks unknown', () => {
  const everything = CHECKS.map((check) => `${check} unknown`);

  it('if the history is truncated', () => {
    expect(bad({ ...history(names, ...basis), truncated: true })).toEqual(['recording unknown', ...everything]);
  });

  it('if probing never ended', () => {
    const records = without(({ kind }) => kind === 'mark').concat(mark(6, 'steady'));
    expect(judged(...records)).toEqual(['recording unknown', ...everything]);
  });

  it('if an operation ends before it begins', () => {
    expect(judged(...basis, read(60, 50, 'a'))).toEqual(['recording unknown', ...everything]);
  });

  it('if a client had two operations at a time', () => {
    expect(judged(...basis, read(10, 20, 'a', { process: 2 }), read(15, 25, 'a', { process: 2 }))).toEqual([
      'processes unknown',
      'registers unknown',
    ]);
  });

  it('if a client continued after an operation with an unclear result', () => {
    const lost = write(10, 20, 'b', { process: 2, type: 'info' });
    expect(judged(...basis, lost, read(30, 31, 'a', { process: 2 }))).toEqual([
      'processes unknown',
      'registers unknown',
    ]);
  });

  it.each([
    ['was written twice', [write(10, 11, 'a')], names],
    ['was there from the beginning', [], header({ ...names, registers: { r: 'a' } })],
  ])('if a value is written %s', (_name, records, first) => {
    expect(bad(history(first, ...basis, ...records))).toEqual(['values unknown', 'registers unknown']);
  });

  it('and the detail names the assumption', () => {
    const result = checkHistory(history(names, ...basis, write(10, 11, 'a'))).find(
      ({ check }) => check === 'registers',
    );
    expect(result?.detail).toBe('not checked, because values does not hold: "a" was written to r twice');
  });
});

describe('the clock', () => {
  /** Seconds from the steady state on, each with the worst lag in it. */
  const lags = (...late: readonly number[]) => [
    ...without(({ kind }) => kind === 'cost'),
    ...late.map((lag, second) => cost(100 + second, lag)),
  ];

  it('is unknown where timers were late in more than half of the seconds, and then only what is measured is in doubt', () => {
    expect(judged(...lags(1, 11, 12))).toEqual(['clock unknown']);
    expect(judged(...lags(1, 11))).toEqual([]);
  });

  it('is unknown if a timer was so late that an outage could have been missed', () => {
    const worst = (lag: number) => judged(...lags(...new Array(99).fill(1), lag));
    expect(worst(1_000)).toEqual([]);
    expect(worst(1_001)).toEqual(['clock unknown']);
  });

  it('reports how often and how late timers were', () => {
    const result = checkHistory(history(names, ...lags(1, 1, 1, 1, 1, 42)));
    expect(result.find(({ check }) => check === 'clock')).toMatchObject({
      verdict: 'pass',
      detail: 'timers more than 10 ms late in 1 of 6 seconds, 42.0 ms at worst',
    });
  });

  it('does not count what was before the steady state', () => {
    expect(judged(...basis, cost(0, 5_000))).toEqual([]);
  });

  it('is unknown if timer lag was not measured', () => {
    expect(judged(...lags())).toEqual(['clock unknown']);
  });
});

describe('probes prove nothing', () => {
  it.each<[string, readonly HistoryRecord[]]>([
    ['without a steady state', without((record) => record.kind === 'mark' && record.mark === 'steady')],
    ['when the fault came before it', [...basis, fault(5.5, 'injecting')]],
    ['when one of them was never at work', [header({ series: [...names.series, series('idle')] }), ...basis]],
    [
      'when one only failed',
      [
        header({ series: [...names.series, series('bad')] }),
        ...basis,
        read(1, 2, null, { series: 'bad', type: 'fail' }),
      ],
    ],
    [
      'when one worked behind the fault only',
      [
        header({ series: [...names.series, series('late')] }),
        ...basis,
        fault(20, 'injecting'),
        read(30, 31, 'a', { series: 'late' }),
      ],
    ],
    [
      'when a stream was not opened before the fault',
      [header({ series: [...names.series, series('idle', 'stream')] }), ...basis],
    ],
    ['when there are none', [header(), ...basis]],
  ])('%s', (_name, records) => {
    expect(judgedWith(records)).toContain('probes unknown');
  });

  const judgedWith = (records: readonly HistoryRecord[]) =>
    records[0]?.kind === 'header' ? bad(history(...records)) : judged(...records);
});

it('a checker that throws is unknown, and the others are not disturbed', () => {
  const broken = history(names, ...basis);
  const states = broken.states.map((record) => ({ ...record, value: 'no lease' }));
  expect(bad({ ...broken, states })).toEqual(['leases unknown']);
});
