import { describe, expect, it } from 'vitest';
import type { ChangeMark } from '../../../../src/drills/judging/report-model.ts';
import { axisOf, axisPercent, slotPath, ticks, tracksOf } from '../../../../src/drills/report/html/tracks.ts';
import { formatAmount, formatLimits, formatRoundAmount } from '../../../../src/drills/report/numbers.ts';
import { worstOutage, worstOutcome, worstRun } from '../../../../src/drills/report/summary.ts';
import { sampleReport } from './scenarios.ts';

const mark = (t: number, what: ChangeMark['what'], subject: string, value: string): ChangeMark => ({
  t,
  what,
  subject,
  value,
});
const valuesOf = (changes: readonly ChangeMark[]) =>
  tracksOf(changes, 100).map(({ title, segments }) => [
    title,
    ...segments.map(({ fromMs, toMs, value }) => `${fromMs}-${toMs} ${value}`),
  ]);

describe('slots as a path', () => {
  it('has one line for each run of equal slots', () => {
    const slots = ['ok', 'ok', 'fail', null, 'ok', 'info', 'info'] as const;
    expect(slotPath(slots, 'ok')).toBe('M0 7h2m2 0h1');
    expect(slotPath(slots, 'fail')).toBe('M2 7h1');
    expect(slotPath(slots, 'info')).toBe('M5 1.5h2m-2 11h2');
    expect(slotPath(['info', null, 'info'], 'info')).toBe('M0 1.5h1m-1 11h1m1 -11h1m-1 11h1');
    expect(slotPath([null], 'ok')).toBe('');
  });
});

describe('tracks', () => {
  it('show one, no and two holders of the virtual IP', () => {
    const marks = [
      mark(0, 'vip', 'cp1', 'yes'),
      mark(0, 'vip', 'cp2', 'no'),
      mark(10, 'vip', 'cp1', 'no'),
      mark(20, 'vip', 'cp2', 'yes'),
      mark(90, 'vip', 'cp1', 'yes'),
    ];
    expect(valuesOf(marks)).toEqual([['virtual IP', '0-10 cp1', '10-20 nobody', '20-90 cp2', '90-100 cp1 + cp2']]);
  });

  it("of etcd's leader: what all members that answer say", () => {
    const marks = [
      mark(0, 'etcd-leader', 'cp1', 'cp1'),
      mark(0, 'etcd-leader', 'cp2', 'cp1'),
      mark(5, 'etcd-leader', 'cp1', ''),
      mark(7, 'etcd-leader', 'cp2', 'cp2'),
    ];
    expect(valuesOf(marks)).toEqual([['etcd leader', '0-7 cp1', '7-100 cp2']]);
  });

  it.each([
    ['cp1_6f1c', 'cp1'],
    ['{"holder":"cp1_6f1c","durationSeconds":15}', 'cp1'],
    ['{"holder":"","durationSeconds":15}', 'nobody'],
    ['', 'nobody'],
  ])('show a lease %j: %s', (value, holder) => {
    expect(valuesOf([mark(3, 'lease', 'kube-scheduler', value)])).toEqual([
      ['lease kube-scheduler', `3-100 ${holder}`],
    ]);
  });

  it('show each node and backend separately', () => {
    const marks = [
      mark(0, 'node', 'w1', 'Ready'),
      mark(0, 'backend', 'lb/cp1', 'up'),
      mark(40, 'node', 'w1', 'NotReady'),
    ];
    expect(valuesOf(marks)).toEqual([
      ['backend lb/cp1', '0-100 up'],
      ['node w1', '0-40 Ready', '40-100 NotReady'],
    ]);
  });
});

describe('the axis of time', () => {
  it('counts from the fault in round seconds', () => {
    const axis = axisOf({
      durationMs: 40_000,
      faults: [{ id: '1', fault: 'x', title: 'x', targets: [], injectingMs: 10_000, injectedMs: 12_000 }],
    });
    expect(ticks(axis).map(({ ms, label }) => `${ms} ${label}`)).toEqual([
      '2000 −10 s',
      '7000 −5 s',
      '12000 0 s',
      '17000 +5 s',
      '22000 +10 s',
      '27000 +15 s',
      '32000 +20 s',
      '37000 +25 s',
    ]);
    expect([0, 10_000, 99_000].map((ms) => axisPercent(ms, axis))).toEqual([0, 25, 100]);
  });

  it('has few labels, however long a history is', () => {
    for (const durationMs of [1, 900, 61_000, 3_600_000, 90_000_000, 9e9])
      expect(ticks(axisOf({ durationMs, faults: [] })).length).toBeLessThan(11);
  });
});

describe('numbers', () => {
  it.each([
    [0, '0 ms'],
    [999.4, '999 ms'],
    [999.6, '1.00 s'],
    [3010, '3.01 s'],
    [125_400, '125.4 s'],
    [725_000, '12 min 5 s'],
  ])('%d ms is %s', (value, text) => expect(formatAmount(value, 'ms')).toBe(text));

  it('limits are round', () => {
    expect([
      formatRoundAmount(3000, 'ms'),
      formatRoundAmount(1500, 'ms'),
      formatRoundAmount(250, 'ms'),
      formatRoundAmount(1200, 'count'),
    ]).toEqual(['3 s', '1.5 s', '250 ms', '1,200']);
    expect(formatLimits({ atLeast: 1, atMost: 2, unit: 'count' }, { atMost: '<=', atLeast: '>=' })).toBe('>= 1, <= 2');
  });
});

describe('the summary', () => {
  const runs = sampleReport().scenarios.flatMap(({ runs }) => runs);
  it('picks the repetition with the worst verdict, then with the longest outage', () => {
    expect(
      worstRun(runs.filter(({ scenario, profile }) => scenario === 'etcd-leader-kill' && profile === 'default'))
        ?.repetition,
    ).toBe(3);
    const passed = runs.filter(({ scenario, profile }) => scenario === 'api-server-kill' && profile === 'default');
    expect(worstRun(passed)).toBe(worstOutage(passed)?.run);
    expect(worstRun([])).toBeUndefined();
  });

  it('prefers outages of series through the load balancer', () => {
    const cut = runs.filter(({ scenario }) => scenario === 'partition-minority');
    expect(worstOutage(cut)?.series).toBe('api-write-reused');
    const direct = cut.map((run) => ({ ...run, series: run.series.filter(({ machine }) => machine !== undefined) }));
    expect(worstOutage(direct)?.lengthMs).toBe(16_500);
    expect(worstOutage([])).toBeUndefined();
  });

  it('ranks fail before unknown before skipped before pass', () => {
    expect(worstOutcome(['skipped', 'pass', 'unknown', 'fail'])).toBe('fail');
    expect(worstOutcome(['skipped', 'pass'])).toBe('skipped');
    expect(worstOutcome(['skipped'])).toBe('skipped');
  });
});
