// The tests outside test/unit, and which of them make up `make test-full`.
// A test is one file, named by its path: `change/etcd` is test/change/etcd.test.ts. A suite is a folder of tests.
import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterName } from '../../test/support/clusters.ts';
import { PREVIOUS_MINOR, PREVIOUS_PATCH, VERSION } from '../../test/support/versions.ts';
import { FIXTURE_NAMES, FIXTURES, type FixtureName } from './fixtures.ts';

/** The tests of `make test-full`, in order. */
export const PROOF: readonly string[] = [
  'main/main',
  'upgrades/takeover',
  'life/life',
  'adopt/life',
  'upgrades/minor',
  'upgrades/tested-set',
  'power/cuts',
];

const BOTH_MINORS = [VERSION, PREVIOUS_MINOR].map((version) => `--kubernetes-version ${version}`);
/** What a test needs besides the `pulls` of its fixture. */
export const PULLS: Readonly<Record<string, readonly string[]>> = {
  'adopt/life': BOTH_MINORS,
  'change/interrupted-operations': [VERSION, PREVIOUS_PATCH].map((version) => `--kubernetes-version ${version}`),
  'life/years': [`--kubernetes-version ${PREVIOUS_MINOR}`, '--with-monitoring'],
  'upgrades/minor': BOTH_MINORS,
  'upgrades/tested-set': BOTH_MINORS,
};

export interface Test {
  readonly name: string;
  readonly path: string;
  readonly fixture: FixtureName;
}

/** Whether `word` is the name of the test, or of a folder above it. */
export const isWithin = (name: string, word: string): boolean => name === word || name.startsWith(`${word}/`);

const LISTED = FIXTURE_NAMES.flatMap((fixture) => FIXTURES[fixture].tests.map((word) => ({ word, fixture })));

/** The longest word of FIXTURES that names the test. -1 if none does. */
function positionOf(name: string): number {
  const [longest] = LISTED.filter(({ word }) => isWithin(name, word)).sort((a, b) => b.word.length - a.word.length);
  return longest === undefined ? -1 : LISTED.indexOf(longest);
}

export function testNamed(name: string): Test {
  return { name, path: `test/${name}.test.ts`, fixture: LISTED[positionOf(name)]?.fixture ?? 'own' };
}

/** Recorded or not, in the order of FIXTURES. */
export function findTests(root: string): readonly Test[] {
  const files = globSync('**/*.test.ts', { cwd: join(root, 'test'), exclude: ['unit/**'] });
  const names = files.map((file) => file.slice(0, -'.test.ts'.length)).sort();
  return names.sort((a, b) => positionOf(a) - positionOf(b)).map(testNamed);
}

/** The recorded tests. Those of `make test-full` come first, in their order. */
export function allTests(root: string): readonly Test[] {
  const tests = findTests(root).filter(({ fixture }) => !FIXTURES[fixture].isUnrecorded);
  const proof = PROOF.flatMap((one) => tests.filter(({ name }) => name === one));
  return [...proof, ...tests.filter((test) => !proof.includes(test))];
}

/** The first make target that runs a test. */
export function targetOf({ name, fixture }: Test): string {
  if (PROOF.includes(name)) return 'test-full';
  return FIXTURES[fixture].isApart ? `test-${fixture}` : 'test-all';
}

/** Whether `make test-all` can run it by name, as the nightly workflow does. */
export function isNightly({ fixture }: Test): boolean {
  return !FIXTURES[fixture].isApart;
}

export function sharedClusterOf(test: Test | undefined): ClusterName | undefined {
  const { isShared, cluster } = FIXTURES[test?.fixture ?? 'own'];
  return isShared ? cluster : undefined;
}
