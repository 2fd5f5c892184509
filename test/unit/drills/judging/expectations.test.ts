// When a figure is a missed limit, and when it is none.
import { describe, expect, it } from 'vitest';
import type { HistoryRecord } from '../../../../src/drills/history/history.ts';
import { judgeExpectation } from '../../../../src/drills/judging/expectations.ts';
import type { MetricQuery } from '../../../../src/drills/judging/report-model.ts';
import { cost, fault, header, history, mark, op, series, state } from '../../../helpers/drills/build.ts';

const judged = (records: readonly HistoryRecord[], metric: MetricQuery, atMost = 2_000) =>
  judgeExpectation(history(header({ series: [series('s')] }), ...records), {
    title: '',
    metric,
    atMost,
    source: 'test',
  });

describe('an expected event that never came', () => {
  const hit = [fault(1_000, 'injecting', ['cp1']), fault(1_010, 'injected', ['cp1'])];
  const known = state(0, 'etcd-leader', 'cp2', 'cp1');
  const verdict = (endMs: number, metric: MetricQuery, ...records: readonly HistoryRecord[]) =>
    judged([...hit, ...records, mark(endMs, 'probing-ended')], metric).verdict;

  it('has missed its limit when the history goes on for longer', () => {
    expect(verdict(3_500, { name: 'leader' }, known)).toBe('fail');
  });

  it('is unknown when the history ends before the limit', () => {
    expect(verdict(2_500, { name: 'leader' }, known)).toBe('unknown');
  });

  it.each<MetricQuery>([
    { name: 'leader' },
    { name: 'vip' },
    { name: 'backend' },
    { name: 'node' },
    { name: 'pods' },
    { name: 'holder', lease: 'kube-scheduler' },
  ])('is unknown if the earlier state is unknown: $name', (metric) => {
    expect(verdict(9_000, metric)).toBe('unknown');
  });

  it('fails for a series that was probed, and is unknown otherwise', () => {
    const back: MetricQuery = { name: 'back', series: 's', from: 'healing' };
    const healing = fault(2_000, 'healing', ['cp1']);
    expect(verdict(9_000, back, healing, op(3_000, 3_001, { type: 'fail' }))).toBe('fail');
    expect(verdict(9_000, back, healing, op(1_500, 1_501, { type: 'fail' }))).toBe('unknown');
  });

  it('is timed from the last healing, or from a self-healing injection, for cluster health', () => {
    const healing = fault(2_000, 'healing', ['cp1']);
    expect(verdict(4_500, { name: 'healthy' }, healing)).toBe('fail');
    expect(verdict(3_500, { name: 'healthy' }, healing)).toBe('unknown');
    expect(verdict(3_500, { name: 'healthy' })).toBe('fail');
  });

  it('is unknown for cluster health if the repetition ended before the wait', () => {
    const ended = judged([...hit, op(9_000, 9_001, {})], { name: 'healthy' });
    expect(ended.verdict).toBe('unknown');
  });

  it('does not apply to outages and counts, which have a value unless nothing was probed', () => {
    expect(verdict(9_000, { name: 'outage', series: 's' })).toBe('unknown');
    expect(verdict(9_000, { name: 'changes', what: 'vip' })).toBe('unknown');
  });
});

describe('an outage within its limit', () => {
  const outage: MetricQuery = { name: 'outage', series: 's' };
  /** Asked every 50 ms, but for a pause. */
  const paused = (pauseMs: number, answeredAfterMs = 1) => [
    ...[0, 50, 100].map((t) => op(t, t + 1, {})),
    op(150, 150 + answeredAfterMs, {}),
    ...[0, 50, 100].map((t) => op(150 + pauseMs + t, 151 + pauseMs + t, {})),
  ];

  it('is unknown if probing paused for longer than the limit', () => {
    expect(judged(paused(700), outage, 500)).toMatchObject({ verdict: 'unknown', measurement: { value: undefined } });
    expect(judged(paused(500), outage, 500).verdict).toBe('pass');
  });

  it('is unknown if one of several machines was not probed for longer than the limit', () => {
    const known = header({ series: ['cp1', 'cp2'].map((machine) => ({ ...series(`s-${machine}`), machine })) });
    const on = (machine: string, pauseMs: number) =>
      paused(pauseMs).map((record) => ({ ...record, series: `s-${machine}` }));
    const records = [known, ...on('cp1', 50), ...on('cp2', 700), fault(10, 'injecting', ['cp3'])];
    const expectation = { title: '', atMost: 500, source: 'test' };
    const metric = { name: 'outage', series: 's-*', on: 'others' } as const;
    expect(judgeExpectation(history(...records), { ...expectation, metric }).verdict).toBe('unknown');
  });

  it('is unknown when light probes ask less often than the limit', () => {
    const light = header({ series: [{ ...series('s'), intervalMs: 5_000 }] });
    const asked = history(light, ...[0, 5_000, 10_000].map((t) => op(t, t + 1, {})));
    const verdict = (atMost: number) =>
      judgeExpectation(asked, { title: '', metric: outage, atMost, source: 'test' }).verdict;
    expect([1_000, 6_000].map(verdict)).toEqual(['unknown', 'pass']);
  });

  it('fails if a request was pending meanwhile', () => {
    expect(judged(paused(700, 699), outage, 500)).toMatchObject({ verdict: 'fail', measurement: { value: 699 } });
  });

  it('tolerates timer lag below one probe interval when the limit is near zero', () => {
    expect(judged(paused(90), outage, 1).verdict).toBe('pass');
    expect(judged(paused(110), outage, 1).verdict).toBe('unknown');
  });

  it('is unknown if timer lag may hide an outage beyond the limit', () => {
    const noticedLate = [op(0, 1, {}), op(50, 800, {}), op(850, 851, { type: 'fail' })];
    const back = [1_500, 1_550, 1_600].map((t) => op(t, t + 1, {}));
    const of = (lagMs: number) => judged([...noticedLate, ...back, cost(1_000, lagMs)], outage, 1_000);
    expect(of(740)).toMatchObject({ verdict: 'unknown', measurement: { value: undefined } });
    expect(of(5)).toMatchObject({ verdict: 'pass', measurement: { value: 750 } });
  });

  it('fails regardless of timer lag once it exceeds the limit', () => {
    const failed = [
      op(1_000, 1_001, { type: 'fail' }),
      op(3_000, 3_001, {}),
      op(3_050, 3_051, {}),
      op(3_100, 3_101, {}),
    ];
    expect(judged([op(0, 1, {}), ...failed], outage, 500).verdict).toBe('fail');
  });
});
