// The tables that must fit the tests and the sources.

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { cellOf, FEATURES, testsIn } from '../../../../scripts/docs/tested.ts';
import { answerOf } from '../../../../scripts/docs/tested-summary.ts';
import { COVERS, folderOf } from '../../../../scripts/test/covers.ts';
import { type Entry, readRecord, UNKNOWN_COMMIT } from '../../../../scripts/test/record.ts';
import { keysOf } from '../../../../scripts/test/steps.ts';
import { allTests, PROOF, PULLS, SUITES } from '../../../../scripts/test/suites.ts';
import { ROOT, sourcesBelow } from '../sources.ts';

const ALL = allTests(ROOT);
const NAMES = ALL.map(({ name }) => name);

describe('the tables', () => {
  const named = Object.values(COVERS).flatMap((names) => names.split(' '));

  it('name only tests, suites and folders that exist', () => {
    const tests = [...PROOF, ...Object.keys(PULLS), ...Object.values(FEATURES).flatMap(testsIn)];
    const keys = NAMES.flatMap(keysOf);
    expect([...tests, ...Object.keys(readRecord(ROOT).tests)].filter((name) => !keys.includes(name))).toEqual([]);
    expect(named.filter((name) => !NAMES.includes(name) && !(name in SUITES))).toEqual([]);
    expect(Object.keys(COVERS).filter((folder) => !existsSync(join(ROOT, folder)))).toEqual([]);
    expect(new Set(NAMES).size).toBe(NAMES.length);
  });

  it('give every source file a test, and every test a source folder', () => {
    expect(sourcesBelow('src').flatMap(({ path }) => (folderOf(path) === undefined ? [path] : []))).toEqual([]);
    const idle = ALL.filter(({ name, suite }) => !named.includes(name) && !named.includes(suite));
    expect(idle.map(({ name }) => name)).toEqual([]);
  });

  it('have a make target for each suite, and at most twelve test targets in the help', () => {
    const make = (...args: string[]) => execFileSync('make', ['--silent', ...args], { cwd: ROOT, encoding: 'utf8' });
    const suites = Object.keys(SUITES).filter((name) => name !== 'main');
    const commands = make('--dry-run', ...suites.map((name) => `test-${name}`));
    expect(suites.filter((name) => !commands.includes(`main.ts ${name}\n`))).toEqual([]);
    expect(make('help').match(/^ {2}make (test|check)/gm)?.length).toBeLessThanOrEqual(12);
  });

  it('show each test of a cell in the manual, with its result and commit', () => {
    const entry = (outcome: Entry['outcome'], commit = 'c1') => ({ outcome, commit, seconds: 0, sources: '' });
    const record = { tests: { a: entry('passed'), b: entry('failed', 'c2'), c: entry('skipped') } };
    const cells = ['a b', 'c d', undefined].map((names) => cellOf(names, record));
    expect(cells).toEqual([
      'a (flannel): **passed** at `c1`; b (flannel): **failed** at `c2`',
      'c: no record; d: no record',
      'never',
    ]);
    expect(cellOf('a', { tests: { a: entry('passed', UNKNOWN_COMMIT) } })).toContain('an unknown commit');
  });

  it('tell users yes only if a test has passed and none has failed', () => {
    const entry = (outcome: Entry['outcome']): Entry => ({ outcome, commit: 'c1', seconds: 0, sources: '' });
    const record = { tests: { a: entry('passed'), b: entry('failed'), c: entry('skipped') } };
    const answers = ['a d', 'a b', 'c d', undefined, 'n/a'].map((names) => answerOf(names, record));
    expect(answers).toEqual(['yes', 'failed', 'no', 'no', 'n/a']);
    expect([answerOf('a', record, 'flannel'), answerOf('a', record, 'Cilium')]).toEqual(['yes', 'no']);
  });
});
