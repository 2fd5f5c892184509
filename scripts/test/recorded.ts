// Chooses recorded tests, runs them one file at a time, and records each result at once.

import type { ClusterName } from '../../test/support/clusters.ts';
import { FIXTURES } from './fixtures.ts';
import { type Entry, readRecord, type TestRecord } from './record.ts';
import type { TestResult } from './results.ts';
import { readSources, type Sources } from './sources.ts';
import { type State, stateOf } from './status.ts';
import { stepKey, stepsOf } from './steps.ts';
import { isWithin, sharedClusterOf, type Test } from './suites.ts';

/** Words of ONLY that choose by state. */
const STATES: Readonly<Record<string, readonly State[]>> = {
  all: ['passed', 'failed', 'outdated', 'skipped', 'never ran'],
  failed: ['failed'],
  outdated: ['failed', 'outdated', 'skipped', 'never ran'],
};

export const namesIn = (words: readonly string[]): readonly string[] =>
  words.filter((word) => !Object.hasOwn(STATES, word));

/** `words` name suites and tests. A state narrows them down. */
export function choose(root: string, tests: readonly Test[], words: readonly string[]): readonly Test[] {
  const names = namesIn(words);
  const unknown = names.find((word) => !tests.some((test) => isWithin(test.name, word)));
  if (unknown !== undefined) {
    const known = Object.keys(STATES).join(', ');
    throw new Error(
      `${unknown} matches none of these tests. Name a suite, a test such as ${tests[0]?.name}, or: ${known}`,
    );
  }
  const states = words.flatMap((word) => STATES[word] ?? []);
  const [record, sources] = [readRecord(root), readSources(root)];
  return tests
    .filter((test) => names.length === 0 || names.some((word) => isWithin(test.name, word)))
    .filter((test) => states.length === 0 || states.includes(stateOf(test, record, sources)));
}

type CaseResult = Pick<TestResult, 'name' | 'state' | 'durationMs'>;

export interface Runner {
  /** Undefined if the run was stopped. With `handsOver`, the shared cluster stays for the next test. */
  run(test: Test, handsOver: boolean): Promise<Entry['outcome'] | undefined>;
  isStopped(): boolean;
  /** The cases of the test's run. */
  resultsOf(test: Test): readonly CaseResult[];
  /** Only steps get a result then, and their test keeps its own. */
  readonly choosesSteps?: boolean;
  /** A test may then find a cluster that other sources have built. */
  readonly keepsClusters: boolean;
  removeCluster(name: ClusterName): Promise<void>;
  save(record: TestRecord): void;
}

export async function runTests(root: string, tests: readonly Test[], runner: Runner): Promise<void> {
  let handedOver: ClusterName | undefined;
  let started = 0;
  const work = async (): Promise<void> => {
    for (let test = tests[started++]; test !== undefined; test = tests[started++]) {
      const shared = sharedClusterOf(test);
      const handsOver = shared !== undefined && shared === sharedClusterOf(tests[started]);
      // A failed test or a killed run may have left it in any state.
      if (shared !== undefined && shared !== handedOver) await runner.removeCluster(shared);
      if (runner.isStopped()) return;
      const outcome = await runTest(root, test, runner, handsOver);
      if (outcome === undefined) return;
      handedOver = handsOver && outcome === 'passed' ? shared : undefined;
    }
  };
  const width = Math.min(...tests.map(({ fixture }) => FIXTURES[fixture].width ?? 1), tests.length);
  await Promise.all(Array.from({ length: width }, work));
}

/** Records the test and its steps. Resolves to undefined if the run was stopped. */
async function runTest(
  root: string,
  test: Test,
  runner: Runner,
  handsOver: boolean,
): Promise<Entry['outcome'] | undefined> {
  const previous = readRecord(root).tests[test.name];
  const before = readSources(root);
  const [digest, startMs] = [before.digestFor(test), Date.now()];
  const save = (outcome: Entry['outcome'] | undefined, after: Sources, results: readonly CaseResult[]): void => {
    const sources = after.digestFor(test) === digest ? digest : 'edited';
    const entryOf = (state: Entry['outcome'], durationMs: number): Entry => ({
      outcome: state,
      commit: before.commit,
      seconds: Math.round(durationMs / 1000),
      sources,
      date: new Date().toISOString().replace(/\.\d+/, ''),
    });
    // A step that did not run keeps its earlier result.
    const ran = results.filter(({ state }) => state !== 'skipped');
    const steps = stepsOf(test.name).flatMap((step) => {
      const result = ran.find(({ name }) => name.startsWith(`${test.path}: ${step}: `));
      return result === undefined ? [] : [[stepKey(test.name, step), entryOf(result.state, result.durationMs)]];
    });
    const tree = after.tree === before.tree && !runner.keepsClusters ? before.tree : undefined;
    const isRetry = tree !== undefined && previous?.tree === tree && previous.outcome === 'failed';
    const entry: Entry = {
      ...entryOf(outcome ?? 'failed', Date.now() - startMs),
      ...(tree !== undefined && { tree }),
      ...(isRetry && { attempt: (previous?.attempt ?? 1) + 1 }),
      ...(outcome === undefined && { interrupted: true }),
      ...(ran.length < results.length && { skipped: results.length - ran.length }),
    };
    const added = runner.choosesSteps ? steps : [...steps, [test.name, entry]];
    if (added.length > 0) runner.save({ tests: { ...readRecord(root).tests, ...Object.fromEntries(added) } });
  };
  // The test stands as interrupted until it ends, because kill -9 or a power cut leaves no time to record that.
  save(undefined, before, []);
  const outcome = await runner.run(test, handsOver);
  // The launcher rebuilds after an edit, so such a test ran against two versions.
  save(outcome, readSources(root), runner.resultsOf(test));
  return outcome;
}
