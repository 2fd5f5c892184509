import { expect, it } from 'vitest';
import { chooseSteps, STEPS } from '../../../../scripts/test/steps.ts';
import { allTests } from '../../../../scripts/test/suites.ts';
import { ROOT } from '../sources.ts';

const choose = (only: string, from = ''): object =>
  Object.fromEntries(chooseSteps({ QUORATE_TEST_STEPS: only, FROM: from }) ?? []);

it('every step belongs to one recorded test', () => {
  const names = Object.values(STEPS).flat();
  expect(names).toEqual([...new Set(names)]);
  const tests = allTests(ROOT).filter(({ name }) => name.startsWith('life/'));
  expect(Object.keys(choose(names.join(' '))).sort()).toEqual(tests.map(({ name }) => name).sort());
});

it.each([
  ['upgrade reboot,drain', '', { 'life/life': ['reboot', 'upgrade'], 'life/operations/changes': ['drain'] }],
  ['build', '', { 'life/life': ['build'] }],
  ['build drills', '', { 'life/extras': ['build', 'drills'] }],
  ['', 'blackout', { 'life/life': ['blackout', 'upgrade'] }],
  ['', 'build', { 'life/life': ['build', ...STEPS['life/life']] }],
  ['', 'move-host', { 'life/operations/faults': ['move-host', 'restore-elsewhere'] }],
])('ONLY="%s" FROM=%s', (only, from, expected) => {
  expect(choose(only, from)).toEqual(expected);
});

it('empty variables make no choice, and an unknown step is refused', () => {
  expect(chooseSteps({ QUORATE_TEST_STEPS: '', FROM: '' })).toBeUndefined();
  expect(() => choose('rebot')).toThrow('there is no step rebot');
  expect(() => choose('', 'all')).toThrow('there is no step all');
});
