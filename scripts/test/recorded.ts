// Chooses recorded tests, runs them one file at a time, and records each result at once.
import type { ClusterName } from '../../test/support/clusters.ts';
import { type Entry, readRecord, type TestRecord } from './record.ts';
import { readSources } from './sources.ts';
import { type State, stateOf } from './status.ts';
import { SUITES, sharedClusterOf, type Test } from './suites.ts';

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
  const isNamed = (test: Test, word: string) => [test.suite, test.name].includes(word);
  const unknown = names.find((word) => !tests.some((test) => isNamed(test, word)));
  if (unknown !== undefined) {
    const known = Object.keys(STATES).join(', ');
    throw new Error(
      `${unknown} matches none of these tests. Name a suite, a test such as ${tests[0]?.name}, or: ${known}`,
    );
  }
  const states = words.flatMap((word) => STATES[word] ?? []);
  const [record, sources] = [readRecord(root), readSources(root)];
  return tests
    .filter((test) => names.length === 0 || names.some((word) => isNamed(test, word)))
    .filter((test) => states.length === 0 || states.includes(stateOf(test, record, sources)));
}

export interface Runner {
  /** Undefined if the run was stopped. With `handsOver`, the shared cluster stays for the next test. */
  run(test: Test, handsOver: boolean): Promise<Entry['outcome'] | undefined>;
  /** How many cases of the test's run were skipped. */
  skippedIn(test: Test): number;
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
      const entry = await runTest(root, test, runner, handsOver);
      if (entry === undefined) return;
      handedOver = handsOver && entry.outcome === 'passed' ? shared : undefined;
      runner.save({ tests: { ...readRecord(root).tests, [test.name]: entry } });
    }
  };
  const width = Math.min(...tests.map(({ suite }) => SUITES[suite]?.width ?? 1), tests.length);
  await Promise.all(Array.from({ length: width }, work));
}

async function runTest(root: string, test: Test, runner: Runner, handsOver: boolean): Promise<Entry | undefined> {
  const previous = readRecord(root).tests[test.name];
  const before = readSources(root);
  const [digest, startMs] = [before.digestFor(test), Date.now()];
  const outcome = await runner.run(test, handsOver);
  if (outcome === undefined) return undefined;
  const seconds = Math.round((Date.now() - startMs) / 1000);
  // The launcher rebuilds after an edit, so such a test ran against two versions.
  const after = readSources(root);
  const tree = after.tree === before.tree && !runner.keepsClusters ? before.tree : undefined;
  const isRetry = tree !== undefined && previous?.tree === tree && previous.outcome === 'failed';
  const skipped = runner.skippedIn(test);
  return {
    outcome,
    commit: before.commit,
    seconds,
    sources: after.digestFor(test) === digest ? digest : 'edited',
    date: new Date().toISOString().replace(/\.\d+/, ''),
    ...(tree !== undefined && { tree }),
    ...(isRetry && { attempt: (previous?.attempt ?? 1) + 1 }),
    ...(skipped > 0 && { skipped }),
  };
}
