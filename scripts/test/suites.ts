// The suites with recorded results, and which of their files make up `make test-full`.
// A test is one file, named by its suite and its base name: `change/etcd`.
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ClusterName } from '../../test/support/clusters.ts';
import { PREVIOUS_MINOR, PREVIOUS_PATCH, VERSION } from '../../test/support/versions.ts';

export interface Suite {
  /** What test/support/cli.ts points to, if not the shared cluster. */
  readonly cluster?: ClusterName;
  /** Consecutive tests hand the cluster to each other. */
  readonly isShared?: boolean;
  /** Its cluster has hosts over SSH, and an operator without root (test/support/hosts/site.ts). */
  readonly hasSite?: boolean;
  /** Files outside the suite's folder. */
  readonly borrows?: readonly string[];
  /** Each step of a file needs the one before it, so the first failure ends the file. */
  readonly bails?: boolean;
  /** Only its own make target sets the host up for it. */
  readonly isApart?: boolean;
  /** Files that run at a time. */
  readonly width?: number;
  /** Arguments of `quorate artifacts pull`. A build beside a running cluster is slow, and shows no progress. */
  readonly pulls?: readonly string[];
}

const SHARED = { cluster: 'e2e', isShared: true } as const;
const BOTH_PATCHES = [VERSION, PREVIOUS_PATCH].map((version) => `--kubernetes-version ${version}`);
const AT_SITE: Suite = { hasSite: true, pulls: BOTH_PATCHES };

export const SUITES: Readonly<Record<string, Suite>> = {
  main: { cluster: 'main', bails: true, pulls: ['', 'agnhost'] },
  life: { cluster: 'life', ...AT_SITE, pulls: [...BOTH_PATCHES, 'agnhost busybox'] },
  adopt: {},
  alerts: SHARED,
  arm64: { isApart: true },
  assess: {},
  aws: {},
  change: SHARED,
  clusters: {},
  conformance: { cluster: 'conformance', isApart: true },
  contract: {},
  drills: SHARED,
  histories: {},
  install: {},
  look: SHARED,
  loss: SHARED,
  manual: { bails: true },
  // A page of 500 machines is too slow for `make test`.
  monitoring: { ...SHARED, borrows: ['test/browser/large.test.ts'] },
  operations: { cluster: 'operations', ...AT_SITE, pulls: [''] },
  policies: { cluster: 'policies', isShared: true },
  power: { cluster: 'power', ...AT_SITE, bails: true },
  reports: SHARED,
  systems: { cluster: 'debian-13', borrows: ['test/main/main.test.ts'] },
  upgrades: {},
  usage: SHARED,
  // An emulated machine uses one core.
  vm: { isApart: true, bails: true, width: 2, pulls: [''] },
};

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
/** What a test needs besides the `pulls` of its suite. */
export const PULLS: Readonly<Record<string, readonly string[]>> = {
  'adopt/life': BOTH_MINORS,
  'life/years': [`--kubernetes-version ${PREVIOUS_MINOR}`, '--with-monitoring'],
  'upgrades/minor': BOTH_MINORS,
  'upgrades/tested-set': BOTH_MINORS,
};

export interface Test {
  readonly name: string;
  readonly suite: string;
  readonly path: string;
}

export function testsOf(root: string, suite: string): readonly Test[] {
  const own = readdirSync(join(root, 'test', suite)).filter((name) => name.endsWith('.test.ts'));
  const paths = [...own.sort().map((name) => `test/${suite}/${name}`), ...(SUITES[suite]?.borrows ?? [])];
  return paths.map((path) => ({ name: `${suite}/${basename(path, '.test.ts')}`, suite, path }));
}

/** Those of `make test-full` first, in their order. */
export function allTests(root: string): readonly Test[] {
  const tests = Object.keys(SUITES).flatMap((suite) => testsOf(root, suite));
  const proof = PROOF.flatMap((one) => tests.filter(({ name }) => name === one));
  return [...proof, ...tests.filter((test) => !proof.includes(test))];
}

/** The first make target that runs a test. */
export function targetOf({ name, suite }: Test): string {
  if (PROOF.includes(name)) return 'test-full';
  return SUITES[suite]?.isApart ? `test-${suite}` : 'test-all';
}

/** Whether `make test-all` can run it by name, as the nightly workflow does. */
export function isNightly({ suite }: Test): boolean {
  return !SUITES[suite]?.isApart;
}

export function sharedClusterOf(test: Test | undefined): ClusterName | undefined {
  const suite = SUITES[test?.suite ?? ''];
  return suite?.isShared ? suite.cluster : undefined;
}
