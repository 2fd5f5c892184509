// The proof of a release: all tests of `make test-full` have passed with the same committed sources.
import type { Entry, TestRecord } from './record.ts';
import { formatTime } from './results.ts';
import type { Sources } from './sources.ts';
import { indented } from './status.ts';
import type { Test } from './suites.ts';

const GOAL_MINUTES = 150;

const hasPassedWhole = (entry?: Entry): boolean => entry?.outcome === 'passed' && entry.skipped === undefined;

/** The tests that still have to pass with these sources. */
export function unproven(tests: readonly Test[], record: TestRecord, { tree }: Sources): readonly Test[] {
  return tests.filter(({ name }) => {
    const entry = record.tests[name];
    return tree === undefined || entry?.tree !== tree || !hasPassedWhole(entry);
  });
}

export function whyUncommitted({ tree, uncommitted }: Sources): string | undefined {
  if (tree !== undefined) return undefined;
  if (uncommitted.length === 0) return 'git cannot read a commit here';
  const more = uncommitted.length > 1 ? `, and in ${uncommitted.length - 1} more` : '';
  return `there are uncommitted changes in ${uncommitted[0]}${more}`;
}

export function renderProof(tests: readonly Test[], record: TestRecord, sources: Sources): string {
  const rows = tests.map(({ name }) => {
    const entry = record.tests[name];
    if (entry === undefined) return [name, 'never ran'];
    return [name, entry.outcome, entry.commit, formatTime(entry.seconds * 1000), notesOn(entry, sources)];
  });
  const seconds = tests.reduce((sum, { name }) => sum + (record.tests[name]?.seconds ?? 0), 0);
  const minutes = Math.ceil(seconds / 60);
  const margin = minutes > GOAL_MINUTES ? `${minutes - GOAL_MINUTES} min over` : 'within';
  const isComplete = tests.every(({ name }) => hasPassedWhole(record.tests[name]));
  return [
    ...indented([['TEST', 'RESULT', 'COMMIT', 'TIME', 'NOTE'], ...rows]),
    isComplete
      ? `Total: ${minutes} min, ${margin} the goal of ${GOAL_MINUTES} min.`
      : `Total so far: ${minutes} min. The goal is ${GOAL_MINUTES} min.`,
    verdictOn(tests, record, sources),
  ].join('\n');
}

function notesOn({ tree, skipped, attempt, interrupted }: Entry, sources: Sources): string {
  const notes = [
    interrupted && 'interrupted',
    tree === undefined && 'does not count',
    tree !== undefined && tree !== sources.tree && 'other sources',
    skipped !== undefined && `skipped cases: ${skipped}`,
    attempt !== undefined && `attempt ${attempt}`,
  ];
  return notes.filter(Boolean).join(', ');
}

function verdictOn(tests: readonly Test[], record: TestRecord, sources: Sources): string {
  if (unproven(tests, record, sources).length === 0)
    return `Proven: all ${tests.length} tests passed with the sources of one commit, ${sources.commit}.`;
  return `Not proven: ${whyUncommitted(sources) ?? whyUnproven(tests, record)}. On a clean checkout, run: make test-full`;
}

function whyUnproven(tests: readonly Test[], record: TestRecord): string {
  const open = tests.map(({ name }) => name).filter((name) => !hasPassedWhole(record.tests[name]));
  if (open.length > 0) return `no full pass of ${open.join(', ')}`;
  const entries = tests.flatMap(({ name }) => record.tests[name] ?? []);
  const versions = new Set(entries.map(({ tree, commit }) => tree ?? commit));
  const commits = new Set(entries.map(({ commit }) => commit));
  if (versions.size > 1 && commits.size > 1) return `all tests passed, but on ${commits.size} different commits`;
  if (entries.some(({ tree }) => tree === undefined)) return 'all tests passed, but not all results count';
  return `all tests passed on ${entries[0]?.commit}, but the sources have changed since`;
}
