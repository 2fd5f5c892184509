import { describe, expect, it } from 'vitest';
import type { HistoryRecord, OperationRecord } from '../../../../src/drills/history/history.ts';
import { measure } from '../../../../src/drills/judging/measure.ts';
import type { MetricQuery } from '../../../../src/drills/judging/report-model.ts';
import { fault, header, history, lease, mark, op, series, state, watch } from '../../../helpers/drills/build.ts';

const of = (query: MetricQuery, ...records: readonly HistoryRecord[]) => measure(history(...records), query);
/** An operation each 100 ms, answered in 10. */
const every100 = (pattern: string, from = 0) =>
  [...pattern].map((letter, index) =>
    op(from + index * 100, from + index * 100 + 10, { type: letter === 'o' ? 'ok' : 'fail' }),
  );
/** cp1 is hit: from 1000 to 1010. */
const hit = [fault(1000, 'injecting', ['cp1']), fault(1010, 'injected', ['cp1'])];
const healing = [fault(3000, 'healing', ['cp1']), fault(3100, 'healed', ['cp1'])];
const end = mark(5000, 'probing-ended');

describe('outage', () => {
  const outage: MetricQuery = { name: 'outage', series: 's' };

  it.each<[string, number | undefined, readonly HistoryRecord[]]>([
    ['is the longest one', 300, [...every100('ooofooofffooo'.replace('fff', 'ff')), end]],
    ['is the longest wait for an answer where nothing failed', 950, [...every100('ooooo'), op(500, 1450, {}), end]],
    ['is a wait that was longer than what failed', 950, [...every100('ofooo'), op(500, 1450, {}), end]],
    ['that was over before the steady state does not count', 10, [...every100('offooooooo'), mark(800, 'steady'), end]],
    ['that is still open lasts to the end of probing', 5000 - 210, [...every100('ooofff'), end]],
    ['of a series that was not asked cannot be told', undefined, [end]],
    [
      'of one that was not asked once all was steady cannot be told',
      undefined,
      [...every100('ooo'), mark(800, 'steady'), end],
    ],
  ])('%s', (_name, value, records) => {
    expect(of(outage, ...records)).toBe(value);
  });
});

describe('a metric for the targets or the other machines', () => {
  const machines = ['cp1', 'cp2', 'cp3'];
  const known = header({ series: machines.map((machine) => ({ ...series(`ask-${machine}-new`), machine })) });
  const on = (machine: string, records: readonly OperationRecord[]) =>
    records.map((record) => ({ ...record, series: `ask-${machine}-new` }));
  const all = [
    known,
    ...on('cp1', every100('oofffffffffffffooo')),
    ...on('cp2', every100('oooooooooooofooooo')),
    ...on('cp3', every100('oooooooooooofffooo')),
    ...hit,
    end,
  ];
  const outage = { name: 'outage', series: 'ask-*-new' } as const;

  it('takes the outage of the worst machine on that side', () => {
    expect(of({ ...outage, on: 'others' }, ...all)).toBe(400);
    expect(of({ ...outage, on: 'targets' }, ...all)).toBe(1400);
  });

  it('sums acknowledged writes, over all machines if no side is named', () => {
    const healed = [...all, fault(1700, 'healing', ['cp1'])];
    expect(of({ name: 'acknowledged', series: 'ask-*-new' }, ...healed)).toBe(10);
  });

  it('is unknown if there is no such machine, or one was not probed', () => {
    const everybody = [fault(1000, 'injecting', machines), fault(1010, 'injected', machines)];
    expect(of({ ...outage, on: 'others' }, ...all, ...everybody)).toBeUndefined();
    expect(of({ ...outage, on: 'others' }, known, ...on('cp2', every100('ooo')), ...hit, end)).toBeUndefined();
  });

  it('takes the quickest request during the fault that was not refused', () => {
    const asked = [
      ...[op(900, 901, {}), op(1100, 1190, {}), op(1200, 1201, { type: 'fail' })],
      ...[op(1300, 1380, { type: 'info' }), op(3001, 3002, {})],
    ];
    const records = [known, ...on('cp1', asked), ...on('cp2', every100('ooo', 1100)), ...hit, ...healing, end];
    expect(of({ name: 'quickest', series: 'ask-*-new', on: 'targets' }, ...records)).toBe(80);
    expect(of({ name: 'quickest', series: 'ask-*-new', on: 'targets' }, known, ...hit, end)).toBeUndefined();
  });
});

it('failures count from the steady state on', () => {
  const failed = { name: 'failed', series: 's' } as const;
  expect(of(failed, ...every100('ffooofo'), mark(150, 'steady'), end)).toBe(1);
  expect(of(failed, ...every100('ffooo'), mark(150, 'steady'), end)).toBe(0);
  expect(of(failed, end)).toBeUndefined();
});

it('a series has ended with its last success, if three failures follow', () => {
  const ended = { name: 'ended', series: 's', from: 'healing' } as const;
  expect(of(ended, ...every100('ooofffofff', 2700), ...hit, ...healing, end)).toBe(310);
  expect(of(ended, ...every100('ooofffff', 2700), ...hit, ...healing, end)).toBe(0);
  expect(of(ended, ...every100('ooofffoff', 2700), ...hit, ...healing, end)).toBeUndefined();
});

it('a wait belongs to the fault or to the return by when it began', () => {
  const records = [
    ...every100('ooo'),
    op(1020, 1720, {}),
    op(2990, 3390, {}),
    op(3050, 3950, {}),
    ...hit,
    ...healing,
    end,
  ];
  const during = (when: 'fault' | 'return') => of({ name: 'outage', series: 's', during: when }, ...records);
  expect([during('fault'), during('return')]).toEqual([700, 900]);
});

describe('outage of a stream', () => {
  const outage: MetricQuery = { name: 'outage', series: 'stream' };

  it('is until it was open again, or to the end of probing', () => {
    const once = [watch(0, 'opened', 1), watch(1000, 'ended'), watch(2500, 'opened', 1)];
    expect(of(outage, ...once, end)).toBe(1500);
    expect(of(outage, ...once, watch(3000, 'ended'), end)).toBe(2000);
  });

  it('is 0 if the stream never ended, and unknown if there was no stream', () => {
    expect(of(outage, watch(0, 'opened', 1), end)).toBe(0);
    expect(of(outage, end)).toBeUndefined();
  });
});

describe('acknowledged', () => {
  const acknowledged = { name: 'acknowledged', series: 's' } as const;

  it('counts what began and ended between fault and healing', () => {
    const across = [op(1005, 1200, {}), op(2900, 3001, {})];
    const records = [...across, ...every100('oo', 1100), ...every100('f', 1500), ...hit, ...healing, end];
    expect(of(acknowledged, ...records)).toBe(2);
    expect(of({ ...acknowledged, graceMs: 120 }, ...records)).toBe(1);
  });

  it('is 0 only if requests were sent meanwhile', () => {
    expect(of(acknowledged, ...every100('ff', 1100), ...hit, ...healing, end)).toBe(0);
    expect(of(acknowledged, ...every100('oo'), ...hit, ...healing, end)).toBeUndefined();
    expect(of(acknowledged, ...every100('oo'), end)).toBeUndefined();
  });

  it('goes on to the end of probing where nothing is healed', () => {
    expect(of(acknowledged, ...every100('ooo', 4800), ...hit, end)).toBe(2);
  });
});

describe('back and healthy', () => {
  const back = (from: 'healing' | 'healed'): MetricQuery => ({ name: 'back', series: 's', from });

  it('back is to the first of three successes in a row', () => {
    const records = [...every100('ooo', 700), ...every100('ffofooo', 3000), ...hit];
    expect(of(back('healing'), ...records, ...healing, end)).toBe(410);
    expect(of(back('healed'), ...records, ...healing, end)).toBe(310);
    expect(of(back('healing'), ...records, end)).toBeUndefined();
    expect(of(back('healing'), ...every100('fff', 3100), ...hit, ...healing, end)).toBeUndefined();
  });

  it('counts from the last one of several faults', () => {
    const second = [fault(4000, 'healing', ['cp2'], '2-kill'), fault(4005, 'healed', ['cp2'], '2-kill')];
    expect(of(back('healed'), ...every100('ooooo', 4100), ...hit, ...healing, ...second, end)).toBe(105);
  });

  it('healthy is from the last healing, or the injection where nothing is healed', () => {
    const marks = [mark(500, 'healthy'), mark(6000, 'healthy')];
    expect(of({ name: 'healthy' }, ...marks, ...hit, ...healing)).toBe(3000);
    expect(of({ name: 'healthy' }, ...marks, ...hit)).toBe(5000);
    expect(of({ name: 'healthy' }, mark(500, 'healthy'), ...hit)).toBeUndefined();
    expect(of({ name: 'healthy' }, ...marks)).toBeUndefined();
  });
});

describe('failover metrics', () => {
  const leader = (t: number, value: string, member = 'cp2') => state(t, 'etcd-leader', member, value);

  it('leader: any member reports a new leader', () => {
    const before = [leader(0, 'cp1'), leader(0, 'cp1', 'cp3')];
    expect(of({ name: 'leader' }, ...before, ...hit, leader(1500, ''), leader(2510, 'cp3'))).toBe(1510);
    expect(of({ name: 'leader' }, ...before, ...hit, leader(1500, ''), leader(2510, 'cp1'))).toBeUndefined();
    expect(of({ name: 'leader' }, ...hit, leader(2510, 'cp3'))).toBeUndefined();
    expect(of({ name: 'leader' }, ...before, leader(2510, 'cp3'))).toBeUndefined();
  });

  it('leader: counts from the beginning of the injection, for that is when others begin to notice', () => {
    expect(of({ name: 'leader' }, leader(0, 'cp1'), ...hit, leader(1005, 'cp3'))).toBe(5);
  });

  it('holder: this lease has a new holder; a released lease has none', () => {
    const query = { name: 'holder', lease: 'kube-scheduler' } as const;
    const records = [
      lease(0, {}),
      lease(1500, { holder: '' }),
      lease(1400, { holder: 'cp3' }, 'kube-controller-manager'),
    ];
    expect(of(query, ...hit, ...records, lease(1600, {}), lease(1710, { holder: 'cp2' }))).toBe(710);
    expect(of(query, ...hit, ...records)).toBeUndefined();
    expect(of(query, ...hit, lease(1710, { holder: 'cp2' }))).toBeUndefined();
  });

  it('holder: on another machine, where the same one may have been started again', () => {
    const query = { name: 'holder', lease: 'kube-scheduler' } as const;
    const again = lease(1500, { holder: 'cp1_b' });
    const records = [lease(0, { holder: 'cp1_a' }), ...hit, again, lease(2500, { holder: 'cp3_a' })];
    expect(of(query, ...records)).toBe(500);
    expect(of({ ...query, on: 'others' }, ...records)).toBe(1500);
    expect(of({ ...query, on: 'others' }, ...records.slice(0, -1))).toBeUndefined();
  });

  it('vip: another machine gains the address', () => {
    const vip = (t: number, machine: string, value: string) => state(t, 'vip', machine, value);
    const before = [vip(0, 'cp1', 'yes'), vip(0, 'cp2', 'no')];
    expect(of({ name: 'vip' }, ...before, ...hit, vip(1200, 'cp1', 'no'), vip(2010, 'cp2', 'yes'))).toBe(1010);
    expect(of({ name: 'vip' }, ...before, ...hit, vip(1200, 'cp1', 'no'), vip(2010, 'cp1', 'yes'))).toBeUndefined();
    expect(of({ name: 'vip' }, ...hit, vip(2010, 'cp2', 'yes'))).toBeUndefined();
  });

  it('backend and node: count only a target that was healthy before', () => {
    const backend = (t: number, server: string, value: string) => state(t, 'backend', `cp3/${server}`, value);
    const up = [backend(0, 'cp1', 'up'), backend(0, 'cp2', 'up')];
    const down = [backend(1110, 'cp2', 'down'), backend(1210, 'cp1', 'down')];
    expect(of({ name: 'backend' }, ...up, ...hit, ...down)).toBe(210);
    expect(of({ name: 'backend' }, ...up, ...hit, backend(1210, 'cp2', 'down'))).toBeUndefined();
    expect(of({ name: 'backend' }, ...hit, ...down)).toBeUndefined();
    const node = (t: number, name: string, value: string) => state(t, 'node', name, value);
    const ready = [node(0, 'cp1', 'Ready'), node(0, 'cp2', 'Ready')];
    expect(of({ name: 'node' }, ...ready, ...hit, node(1110, 'cp2', 'NotReady'), node(2010, 'cp1', 'Unknown'))).toBe(
      1010,
    );
    expect(of({ name: 'node' }, ...ready, ...hit, node(2010, 'cp2', 'Unknown'))).toBeUndefined();
  });

  it('pods: as many as before on nodes that are not hit', () => {
    const pods = (t: number, node: string, count: number) => state(t, 'pods', node, String(count));
    const before = [pods(0, 'cp1', 2), pods(0, 'cp2', 1), pods(0, 'cp3', 1)];
    expect(
      of({ name: 'pods' }, ...before, ...hit, pods(1500, 'cp1', 0), pods(1800, 'cp2', 2), pods(2010, 'cp3', 2)),
    ).toBe(1010);
    expect(of({ name: 'pods' }, ...before, ...hit, pods(1800, 'cp2', 2), pods(1900, 'cp1', 5))).toBeUndefined();
    expect(of({ name: 'pods' }, pods(0, 'cp1', 0), pods(0, 'cp2', 3), ...hit, pods(1900, 'cp2', 4))).toBeUndefined();
  });
});

describe('changes', () => {
  const changes = (what: 'etcd-leader' | 'lease' | 'vip', ...records: readonly HistoryRecord[]) =>
    of({ name: 'changes', what }, ...records);
  const leader = (t: number, member: string, value: string) => state(t, 'etcd-leader', member, value);

  it('count each etcd leader once, however late members learn of it', () => {
    const records = [
      ...[leader(0, 'cp1', 'cp1'), leader(0, 'cp2', 'cp1'), leader(100, 'cp1', 'cp2'), leader(200, 'cp1', 'cp3')],
      ...[leader(300, 'cp2', ''), leader(310, 'cp2', 'cp2'), leader(320, 'cp2', 'cp3'), leader(330, 'cp3', 'cp3')],
    ];
    expect(changes('etcd-leader', ...records)).toBe(2);
    expect(changes('etcd-leader', ...records, leader(400, 'cp2', 'cp1'), leader(410, 'cp1', 'cp1'))).toBe(3);
  });

  it('count an etcd election that the same member wins, but no earlier term', () => {
    const inTerm = (t: number, member: string, term: number) => ({ ...leader(t, member, 'cp1'), term });
    const records = [inTerm(0, 'cp1', 7), inTerm(0, 'cp2', 7), leader(50, 'cp1', ''), inTerm(90, 'cp2', 9)];
    expect(changes('etcd-leader', ...records.slice(0, 3))).toBe(0);
    expect(changes('etcd-leader', ...records, inTerm(95, 'cp1', 5), inTerm(99, 'cp1', 9))).toBe(1);
  });

  it('are summed over leases, without renewals and releases', () => {
    const scheduler = [lease(0, {}), lease(1, {}), lease(2, { holder: '' }), lease(3, { holder: 'cp2' })];
    const manager = [lease(0, {}), lease(9, { holder: 'cp3' })].map((record) => ({
      ...record,
      subject: 'kube-controller-manager',
    }));
    expect(changes('lease', ...scheduler, ...manager)).toBe(2);
  });

  it('count each new holder of the virtual IP', () => {
    const vip = (t: number, machine: string, value: string) => state(t, 'vip', machine, value);
    expect(changes('vip', vip(0, 'cp1', 'yes'), vip(0, 'cp2', 'no'), vip(5, 'cp1', 'no'), vip(6, 'cp1', 'yes'))).toBe(
      0,
    );
    expect(changes('vip', vip(0, 'cp1', 'yes'), vip(5, 'cp2', 'yes'), vip(6, 'cp1', 'no'))).toBe(1);
  });

  it('are unknown if no holder was ever seen', () => {
    expect([changes('etcd-leader', leader(0, 'cp1', '')), changes('lease'), changes('vip')]).toEqual(
      new Array(3).fill(undefined),
    );
  });
});
