import { expect, it } from 'vitest';
import type { Entry } from '../../../../scripts/test/record.ts';
import { parseBudget, type Rotation, renderWaiting, rotate } from '../../../../scripts/test/rotation.ts';
import { testNamed } from '../../../../scripts/test/suites.ts';

const day = (number: number): string => `2026-01-0${number}T00:00:00Z`;
const undated = (commit: string): Entry => ({ outcome: 'passed', commit, seconds: 60, sources: '' });
const passed = (on: number, minutes = 1): Entry => ({ ...undated('c'), seconds: minutes * 60, date: day(on) });

/** A test takes its recorded time, unless `actualMinutes` is given. */
async function turns(entries: Record<string, Entry | undefined>, minutes: string, actualMinutes?: number) {
  const recorded = Object.entries(entries).flatMap(([name, entry]) => (entry ? [[name, entry] as const] : []));
  const rotation: Rotation = {
    tests: Object.keys(entries).map(testNamed),
    record: { tests: Object.fromEntries(recorded) },
    dateOf: (commit) => (commit === 'known' ? day(2) : undefined),
    budgetSeconds: parseBudget(minutes),
  };
  const groups: string[] = [];
  const waiting = await rotate(rotation, async (group) => {
    groups.push(group.map(({ name }) => name).join(' '));
    if (actualMinutes !== undefined) return actualMinutes * 60;
    return group.reduce((sum, { name }) => sum + (entries[name]?.seconds ?? 0), 0);
  });
  return { groups, report: renderWaiting(waiting, rotation) };
}

it('takes tests without a result, then failed ones, then the oldest, if need be by the date of the commit', async () => {
  const failed: Entry = { ...passed(9), outcome: 'failed' };
  const entries = { a: passed(3), b: undated('known'), c: passed(1), d: undated('gone'), failed, fresh: undefined };
  expect((await turns(entries, '')).groups).toEqual(['fresh', 'failed', 'd', 'c', 'b', 'a']);
});

it('fills the time, and names only the tests that can never fit', async () => {
  const { groups, report } = await turns(
    { a: passed(1, 31), b: passed(2, 20), c: passed(3, 20), d: passed(4, 10) },
    '30',
  );
  expect(groups).toEqual(['b', 'd']);
  expect(report.match(/ONLY=.*/g)).toEqual(['ONLY=a  # 31 min']);
});

it('goes by the time that has really passed', async () => {
  const entries = { a: passed(1, 10), b: passed(2, 10), c: passed(3, 10) };
  expect((await turns(entries, '20', 15)).groups).toEqual(['a']);
  expect((await turns(entries, '20', 5)).groups).toEqual(['a', 'b', 'c']);
});

it('gives a test of unknown length a turn in a short run', async () => {
  expect((await turns({ a: passed(1), fresh: undefined }, '5', 5)).groups).toEqual(['fresh']);
});

it("runs a shared cluster's tests together, without taking an older test's turn", async () => {
  const entries = {
    'drills/heal': passed(3),
    'drills/suite': passed(4),
    'adopt/old': passed(2),
    'change/etcd': passed(1),
  };
  expect((await turns(entries, '3')).groups).toEqual(['drills/heal change/etcd', 'adopt/old']);
});

it.each(['0', '-5', '1h', '1.5'])('refuses MINUTES=%s', (minutes) => {
  expect(() => parseBudget(minutes)).toThrow('make test-all MINUTES=60');
});
