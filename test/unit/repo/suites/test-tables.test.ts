// The tables that must fit the tests and the sources.

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { answerOf, FEATURES, renderTestedPage, testsIn } from '../../../../scripts/docs/tested.ts';
import { COVERS, folderOf } from '../../../../scripts/test/covers.ts';
import { FIXTURES } from '../../../../scripts/test/fixtures.ts';
import { type Entry, readRecord } from '../../../../scripts/test/record.ts';
import { keysOf } from '../../../../scripts/test/steps.ts';
import { allTests, findTests, isWithin, PROOF, PULLS, targetOf, testNamed } from '../../../../scripts/test/suites.ts';
import { ROOT, sourcesBelow } from '../sources.ts';

const ALL = allTests(ROOT);
const NAMES = ALL.map(({ name }) => name);

describe('the tables', () => {
  const named = Object.values(COVERS).flatMap((names) => names.split(' '));

  it('name only tests, suites and folders that exist', () => {
    const tests = [...PROOF, ...Object.keys(PULLS), ...Object.values(FEATURES).flatMap(testsIn)];
    const keys = NAMES.flatMap(keysOf);
    expect([...tests, ...Object.keys(readRecord(ROOT).tests)].filter((name) => !keys.includes(name))).toEqual([]);
    expect(named.filter((word) => !NAMES.some((name) => isWithin(name, word)))).toEqual([]);
    const [listed, found] = [Object.values(FIXTURES).flatMap((fixture) => fixture.tests), findTests(ROOT)];
    expect(listed.filter((word) => !found.some(({ name }) => isWithin(name, word)))).toEqual([]);
    expect(listed).toEqual([...new Set(listed)]);
    expect(Object.keys(COVERS).filter((folder) => !existsSync(join(ROOT, folder)))).toEqual([]);
    expect(new Set(NAMES).size).toBe(NAMES.length);
  });

  it('give every source file a test, and every test a source folder', () => {
    expect(sourcesBelow('src').flatMap(({ path }) => (folderOf(path) === undefined ? [path] : []))).toEqual([]);
    const idle = ALL.filter(({ name }) => !named.some((word) => isWithin(name, word)));
    expect(idle.map(({ name }) => name)).toEqual([]);
  });

  it.each([
    ['life/extras', 'life'],
    ['life/operations/faults', 'operations'],
    ['dashboard/browser/large', 'shared-page'],
    ['power/cuts-of-another-kind', 'own'],
  ])('give %s the fixture %s', (name, fixture) => {
    expect(testNamed(name).fixture).toBe(fixture);
  });

  it('have a make target for each test, and at most twelve test targets in the help', () => {
    const help = execFileSync('make', ['--silent', 'help'], { cwd: ROOT, encoding: 'utf8' });
    expect(ALL.map(targetOf).filter((target) => !help.includes(`make ${target} `))).toEqual([]);
    expect(help.match(/^ {2}make (test|check)/gm)?.length).toBeLessThanOrEqual(12);
  });

  it('tell users which tests and steps have no result', () => {
    const entry = (outcome: Entry['outcome']): Entry => ({ outcome, commit: 'c1', seconds: 0, sources: '' });
    const ran = keysOf('life/life').filter((key) => key !== 'life/life:reboot');
    const tests = {
      a: entry('failed'),
      b: entry('skipped'),
      ...Object.fromEntries(ran.map((key) => [key, entry('passed')])),
    };
    const text = renderTestedPage(['a', 'b', 'life/life', 'life/years'].map(testNamed), { tests });
    expect(text).toContain('no recorded result: `b`, `life/life:reboot`, `life/years`.');
  });

  it('tell users yes only if a test has passed and none has failed', () => {
    const entry = (outcome: Entry['outcome']): Entry => ({ outcome, commit: 'c1', seconds: 0, sources: '' });
    const record = { tests: { a: entry('passed'), b: entry('failed'), c: entry('skipped') } };
    const answers = ['a d', 'a b', 'c d', undefined, 'n/a'].map((names) => answerOf(names, record));
    expect(answers).toEqual(['yes', 'failed', 'no', 'no', 'n/a']);
    expect([answerOf('a', record, 'flannel'), answerOf('a', record, 'Cilium')]).toEqual(['yes', 'no']);
  });
});
