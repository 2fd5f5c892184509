import { describe, expect, it } from 'vitest';
import type { History, HistoryRecord } from '../../../../src/drills/history/history.ts';
import { judgeRun, summarize } from '../../../../src/drills/judging/judge.ts';
import type { DrillRunReport } from '../../../../src/drills/judging/report-model.ts';
import type { Expectation, Scenario } from '../../../../src/drills/scenarios/scenario.ts';
import { cost, fault, header, history, lease, mark, op, series, state, watch } from '../../../helpers/drills/build.ts';
import { simulate } from '../../../helpers/drills/simulate.ts';

const outage: Expectation = {
  title: 'reads through the VIP are served again',
  metric: { name: 'outage', series: 'api-read-new' },
  atMost: { default: 1000, fast: 200 },
  source: 'issue',
};
const scenario: Scenario = {
  name: 'api-server-kill',
  title: 'One API server is killed',
  family: 'api-server',
  description: 'It is killed.',
  proves: ['one API server fails, requests still work'],
  needs: {},
  faults: [],
  observeMs: 1000,
  deadlineMs: 10_000,
  expects: [outage],
};
const clean = (seed = 1) => simulate({ seed, clients: 3, operationsPerClient: 20, crashes: 0, latencyMs: 20 });
/** From `t` on nothing is answered any more. */
const brokenFrom = (whole: History, t: number): History => ({
  ...whole,
  operations: whole.operations.map((operation) =>
    operation.invoke < t || operation.name !== 'read' ? operation : { ...operation, type: 'fail', error: 'refused' },
  ),
});

describe('one repetition', () => {
  it('passes, and reports its scenario', () => {
    const report = judgeRun(clean(), scenario);
    expect(report).toMatchObject({
      ...{ run: '20261120T120000Z-demo', scenario: 'api-server-kill', repetition: 1, seed: 1, cluster: 'demo' },
      ...{ profile: 'default', startedAt: '2026-11-20T12:00:00.000Z', verdict: 'pass' },
      faults: [{ id: 'kill-1', targets: ['cp1'], injectingMs: 40, injectedMs: 41 }],
      expectations: [{ atMost: 1000, verdict: 'pass', measurement: { unit: 'ms', value: expect.any(Number) } }],
    });
    expect(report.checks.every(({ verdict }) => verdict === 'pass')).toBe(true);
  });

  it.each(['operations', 'watch', 'states', 'faults', 'marks', 'finals', 'replicas', 'costs'] as const)(
    'does not pass without its %s',
    (records) => {
      const hitting: Scenario = {
        ...scenario,
        faults: [{ fault: 'process-signal', target: { pick: 'one', of: 'etcd' }, atMs: 0 }],
      };
      expect(judgeRun(clean(), hitting).verdict).toBe('pass');
      const blind = judgeRun({ ...clean(), [records]: [] }, hitting);
      expect([blind.verdict, summarize(hitting, [blind]).verdict]).not.toContain('pass');
      expect(summarize({ ...hitting, expects: [] }, [blind]).verdict).not.toBe('pass');
    },
  );

  it('fails by an outage that never ended', () => {
    const whole = clean();
    const end = whole.marks.find(({ mark }) => mark === 'probing-ended')?.t ?? 0;
    const report = judgeRun(brokenFrom({ ...whole, header: { ...whole.header, profile: 'fast' } }, 50), scenario);
    const [result] = report.expectations;
    expect(result).toMatchObject({ verdict: 'fail', atMost: 200 });
    expect(result?.measurement.value).toBeGreaterThan(end - 150);
    expect(report.verdict).toBe('fail');
    expect(report.series.find(({ name }) => name === 'api-read-new')?.outages).toMatchObject([{ toMs: end }]);
  });

  it('is unknown where what is expected cannot be measured', () => {
    const never = { ...scenario, expects: [{ ...outage, metric: { name: 'leader' } as const }] };
    const report = judgeRun(clean(), never);
    expect(report).toMatchObject({ verdict: 'unknown', expectations: [{ verdict: 'unknown' }] });
  });

  it('has no figures if it ended before its fault was injected', () => {
    const faults: Scenario['faults'] = [{ fault: 'power-off', target: { pick: 'vip-holder' }, atMs: 0 }];
    const report = judgeRun({ ...clean(), faults: [] }, { ...scenario, faults });
    expect(report.expectations).toEqual([]);
    expect(summarize(scenario, [report]).spreads).toMatchObject([{ n: 0, missing: 1, verdict: 'unknown' }]);
  });

  it.each([
    ['below', 2, 'fail'],
    ['at', 1, 'pass'],
  ])('has a value %s its lower limit', (_name, atLeast, verdict) => {
    const { atMost: _, ...rest } = outage;
    const expects = [{ ...rest, metric: { name: 'acknowledged', series: 's' } as const, atLeast }];
    const hit = [fault(0, 'injecting'), fault(0, 'injected')];
    const recorded = history(header({ series: [series('s')] }), ...hit, op(0, 1, {}), op(2, 3, { type: 'fail' }));
    expect(judgeRun(recorded, { ...scenario, expects }).expectations).toMatchObject([{ atLeast, verdict }]);
  });
});

describe('the timeline of a repetition', () => {
  const drawn = (...records: readonly HistoryRecord[]) =>
    judgeRun(history(header({ series: [series('s'), series('idle')] }), ...records), scenario);

  it('has the latencies of successes of a series, and the worst result in each slot', () => {
    const operations = [
      op(0, 10, {}),
      op(100, 130, {}),
      op(200, 899, { type: 'info' }),
      op(400, 410, { type: 'fail' }),
    ];
    const [busy, idle] = drawn(...operations, mark(4000, 'probing-ended')).series;
    expect(busy).toMatchObject({ name: 's', operations: 4, failed: 2, p50Ms: 10, p99Ms: 30 });
    expect(busy?.slots).toHaveLength(400);
    // 10 ms a slot.
    const shown = [0, 1, 2, 10, 13, 19, 20, 39, 40, 41, 42, 89, 90].map((slot) => busy?.slots[slot]);
    const [ok, info, fail] = ['ok', 'info', 'fail'];
    expect(shown).toEqual(
      [ok, ok, null, ok, ok, null, info, info, fail, fail, info, info, null].slice(0, 12).concat(null),
    );
    expect(idle).toMatchObject({ operations: 0, failed: 0, p50Ms: 0, p99Ms: 0, outages: [] });
    expect(idle?.slots.every((slot) => slot === null)).toBe(true);
  });

  it('shows when a stream was closed, from the steady state on', () => {
    const closed = [watch(50, 'ended'), watch(90, 'opened', 1), watch(200, 'ended'), watch(1700, 'listed', 5)];
    const records = [watch(0, 'listed', 1), ...closed, mark(100, 'steady'), mark(4000, 'probing-ended')];
    const report = judgeRun(history(header({ series: [series('stream', 'stream')] }), ...records), scenario);
    expect(report.series).toMatchObject([{ outageMs: 1500, outages: [{ fromMs: 200, toMs: 1700 }] }]);
  });

  it('has first values and changes, and lease holders but not renewals', () => {
    const records = [
      ...[state(0, 'node', 'cp1', 'Ready'), state(5, 'node', 'cp1', 'Ready'), state(9, 'node', 'cp1', 'Unknown')],
      ...[lease(1, {}), lease(3, {}), lease(7, { holder: 'cp2' })],
    ];
    expect(drawn(...records).changes).toEqual([
      { t: 0, what: 'node', subject: 'cp1', value: 'Ready' },
      { t: 1, what: 'lease', subject: 'kube-scheduler', value: 'cp1' },
      { t: 7, what: 'lease', subject: 'kube-scheduler', value: 'cp2' },
      { t: 9, what: 'node', subject: 'cp1', value: 'Unknown' },
    ]);
  });

  it('has the cost and the duration', () => {
    const costs = [
      { ...cost(1, 3), hostIdle: 0.5 },
      { ...cost(2, 7), cpu: 0.3, rssBytes: 2e8, hostIdle: 0.25 },
    ];
    const report = drawn(...costs, op(0, 900, {}), fault(500, 'injecting'), fault(600, 'healing'));
    expect(report.cost).toEqual({ cpu: 0.2, lagMs: 7, rssBytes: 2e8, hostIdle: 0.375 });
    expect(report.durationMs).toBe(900);
    expect(report.faults).toEqual([expect.objectContaining({ injectingMs: 500, healingMs: 600 })]);
  });
});

describe('all repetitions of a scenario', () => {
  const base = judgeRun(clean(), scenario);
  /** A repetition in which this was measured; undefined: it could not be. */
  const measured = (value: number | undefined): DrillRunReport => ({
    ...base,
    expectations: base.expectations.map((result) => ({ ...result, measurement: { ...result.measurement, value } })),
  });
  const spread = (...values: readonly (number | undefined)[]) => summarize(scenario, values.map(measured));

  it('spread by nearest rank: values that were measured', () => {
    const values = Array.from({ length: 20 }, (_, index) => (20 - index) * 10);
    expect(spread(...values)).toMatchObject({
      ...{ scenario: 'api-server-kill', profile: 'default', verdict: 'pass' },
      spreads: [{ n: 20, missing: 0, p50: 100, p95: 190, max: 200, atMost: 1000, unit: 'ms', verdict: 'pass' }],
    });
  });

  it('pass with one value of twenty beyond the limit, and fail with two', () => {
    const good = new Array(18).fill(100);
    expect(spread(...good, 100, 5000)).toMatchObject({ verdict: 'pass', spreads: [{ p95: 100, max: 5000 }] });
    expect(spread(...good, 5000, 5000)).toMatchObject({ verdict: 'fail', spreads: [{ p95: 5000 }] });
  });

  it('fail with one count of twenty beyond the limit', () => {
    const metric = { name: 'changes', what: 'lease' } as const;
    const counted = { ...scenario, expects: [{ ...outage, metric, atMost: 0 }] };
    const runs = [...new Array(19).fill(0), 1].map(measured).map((run) => ({
      ...run,
      expectations: run.expectations.map((one) => ({ ...one, measurement: { ...one.measurement, metric } })),
    }));
    expect(summarize(counted, runs)).toMatchObject({ verdict: 'fail', spreads: [{ p95: 0, max: 1, atMost: 0 }] });
    expect(summarize(counted, runs.slice(0, -1))).toMatchObject({ verdict: 'pass' });
  });

  it('are unknown when a value is missing, unless those that are there fail', () => {
    expect(spread(100, undefined)).toMatchObject({
      verdict: 'unknown',
      spreads: [{ n: 1, missing: 1, verdict: 'unknown' }],
    });
    expect(spread(5000, undefined)).toMatchObject({ verdict: 'fail' });
    expect(spread(undefined).spreads).toEqual([
      { expectation: outage, atMost: 1000, unit: 'ms', n: 0, missing: 1, verdict: 'unknown' },
    ]);
  });

  it('fail where what was waited for never came', () => {
    const never = measured(undefined);
    const missed: DrillRunReport = {
      ...never,
      expectations: never.expectations.map((one) => ({ ...one, verdict: 'fail' })),
    };
    expect(summarize(scenario, [measured(100), missed])).toMatchObject({
      verdict: 'fail',
      spreads: [{ n: 1, missing: 1, p50: 100, p95: 'never', max: 'never' }],
    });
    expect(summarize(scenario, [missed])).toMatchObject({ spreads: [{ n: 0, missing: 1, p50: 'never' }] });
  });

  it('fail by the least value against a lower limit', () => {
    const { atMost: _, ...rest } = outage;
    const least = { ...scenario, expects: [{ ...rest, atLeast: 10 }] };
    expect(summarize(least, [measured(9), measured(500)])).toMatchObject({
      verdict: 'fail',
      spreads: [{ atLeast: 10 }],
    });
    expect(summarize(least, [measured(10), measured(500)])).toMatchObject({ verdict: 'pass' });
  });

  it('have the worst verdict of each check, the sums, and the first anomaly', () => {
    const lossy = clean(2);
    const lost = judgeRun({ ...lossy, finals: lossy.finals.map((final) => ({ ...final, present: [] })) }, scenario);
    const report = summarize(scenario, [base, lost]);
    const [first, second] = [base, lost].map(({ checks }) => checks.find(({ check }) => check === 'lost-writes'));
    const merged = report.checks.find(({ check }) => check === 'lost-writes');
    expect(report.verdict).toBe('fail');
    expect(merged).toMatchObject({ verdict: 'fail', anomaly: second?.anomaly });
    expect(merged?.detail).toBe(`1 of 2 repetitions; the first: ${second?.detail}`);
    expect(merged?.counts.acknowledged).toBe((first?.counts.acknowledged ?? 0) + (second?.counts.acknowledged ?? 0));
    expect(merged?.counts.lost).toBeGreaterThan(0);
    expect(report.checks.map(({ check }) => check)).toEqual(base.checks.map(({ check }) => check));
  });

  it('do not pass when one ended early', () => {
    expect(summarize(scenario, [base, { ...base, error: 'stopped' }]).verdict).toBe('unknown');
    expect(summarize(scenario, [base, { ...base, verdict: 'fail', error: 'never healthy again' }]).verdict).toBe(
      'fail',
    );
  });
});
