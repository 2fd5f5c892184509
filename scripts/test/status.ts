// What the record says about today's code: `make test-status`.
import { basename, dirname } from 'node:path';
import type { Entry, TestRecord } from './record.ts';
import { formatTime } from './results.ts';
import type { Sources } from './sources.ts';
import { type Test, targetOf } from './suites.ts';

/** `outdated`: it passed, and files that it covers have changed since. */
export type State = Entry['outcome'] | 'outdated' | 'never ran';

export function stateOf(test: Test, record: TestRecord, sources: Sources): State {
  const entry = record.tests[test.name];
  if (entry === undefined) return 'never ran';
  return entry.outcome === 'passed' && entry.sources !== sources.digestFor(test) ? 'outdated' : entry.outcome;
}

export function renderStatus(tests: readonly Test[], record: TestRecord, sources: Sources): string {
  const sections = [...new Set(tests.map(targetOf))].map((target) => {
    const some = tests.filter((test) => targetOf(test) === target);
    const states = new Map(some.map((test) => [test, stateOf(test, record, sources)]));
    const withState = (...wanted: readonly State[]) =>
      some.filter((test) => wanted.some((s) => s === states.get(test)));
    const rows = withState('failed', 'outdated', 'skipped').map((test) => {
      const { commit = '', seconds = 0, interrupted } = record.tests[test.name] ?? {};
      const changed = sources.changedSince(commit, test).join(' ');
      return [
        test.name,
        interrupted ? 'interrupted' : (states.get(test) ?? ''),
        commit,
        formatTime(seconds * 1000),
        changed,
      ];
    });
    const passed = withState('passed').length;
    return [
      `${target}: ${passed} of ${some.length} tests have passed with this code.`,
      ...indented(rows.length === 0 ? [] : [['TEST', 'STATE', 'COMMIT', 'TIME', 'CHANGED SINCE'], ...rows]),
      ...indented(bySuite(withState('never ran')).map((row) => ['never ran', ...row])),
      ...(passed === some.length ? [] : [`  To run these: make ${target} ONLY=outdated`]),
    ].join('\n');
  });
  return sections.join('\n\n');
}

function bySuite(tests: readonly Test[]): readonly (readonly string[])[] {
  const names = tests.map(({ name }) => name).sort();
  return [...Map.groupBy(names, dirname)].map(([suite, some]) => [`${suite}/`, some.map((n) => basename(n)).join(' ')]);
}

export function indented(rows: readonly (readonly string[])[]): readonly string[] {
  const width = (column: number) => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return rows.map((row) => `  ${row.map((cell, column) => cell.padEnd(width(column))).join('  ')}`.trimEnd());
}
