// Chooses recorded tests, runs them one file at a time, and records each result at once.
import type { ClusterName } from '../../test/support/clusters.ts';
import { type Entry, readRecord, type TestRecord } from './record.ts';
import { readSources } from './sources.ts';
import { type State, stateOf } from './status.ts';
import { SUITES, type Test } from './suites.ts';

/** Words of ONLY that choose by state. */
const STATES: Readonly<Record<string, readonly State[]>> = {
  failed: ['failed'],
  outdated: ['failed', 'outdated', 'skipped', 'never ran'],
};

/** `words` name parts, suites and tests. A state narrows them down. */
export function choose(root: string, tests: readonly Test[], words: readonly string[]): readonly Test[] {
  const names = words.filter((word) => STATES[word] === undefined);
  const isNamed = (test: Test, word: string) => [test.part, test.suite, test.name].includes(word);
  const unknown = names.find((word) => !tests.some((test) => isNamed(test, word)));
  if (unknown !== undefined) {
    const known = [...new Set(tests.flatMap(({ part }) => part ?? [])), ...Object.keys(STATES)].join(', ');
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

/** The tests that an unfinished run has left, or all. */
export function remaining(root: string, tests: readonly Test[]): readonly Test[] {
  const { next } = readRecord(root);
  return tests.slice(
    Math.max(
      0,
      tests.findIndex(({ name }) => name === next),
    ),
  );
}

export interface Runner {
  /** Undefined if the run was stopped. With `handsOver`, the shared cluster stays for the next test. */
  run(test: Test, handsOver: boolean): Promise<Entry['outcome'] | undefined>;
  removeCluster(name: ClusterName): Promise<void>;
  save(record: TestRecord): void;
}

/** With `isResumable`, the record names the next test until the last one has ended. */
export async function runTests(
  root: string,
  tests: readonly Test[],
  runner: Runner,
  isResumable: boolean,
): Promise<void> {
  const sharedBy = (test?: Test) => {
    const suite = SUITES[test?.suite ?? ''];
    return suite?.isShared ? suite.cluster : undefined;
  };
  let handedOver: ClusterName | undefined;
  let started = 0;
  const work = async (): Promise<void> => {
    for (let test = tests[started++]; test !== undefined; test = tests[started++]) {
      const [shared, next] = [sharedBy(test), tests[started]];
      if (isResumable) runner.save({ ...readRecord(root), next: test.name });
      // A failed test or a killed run may have left it in any state.
      if (shared !== undefined && shared !== handedOver) await runner.removeCluster(shared);
      const sources = readSources(root);
      const [digest, startMs] = [sources.digestFor(test), Date.now()];
      const handsOver = shared !== undefined && shared === sharedBy(next);
      const outcome = await runner.run(test, handsOver);
      if (outcome === undefined) return;
      handedOver = handsOver && outcome === 'passed' ? shared : undefined;
      const seconds = Math.round((Date.now() - startMs) / 1000);
      // The launcher rebuilds after an edit, so such a test ran against two versions.
      const isEdited = readSources(root).digestFor(test) !== digest;
      const entry = { outcome, commit: sources.commit, seconds, sources: isEdited ? 'edited' : digest };
      const record = readRecord(root);
      runner.save({ next: isResumable ? next?.name : record.next, tests: { ...record.tests, [test.name]: entry } });
    }
  };
  const width = Math.min(...tests.map(({ suite }) => SUITES[suite]?.width ?? 1), tests.length);
  await Promise.all(Array.from({ length: width }, work));
}
