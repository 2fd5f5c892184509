import { dirname, resolve } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { FIXTURE_NAMES, FIXTURES, type FixtureName } from './scripts/test/fixtures.ts';
import { findTests } from './scripts/test/suites.ts';
import { ByPath } from './test/support/sequencer.ts';

/** Unit tests that call `vi.mock`. Each file needs its own process: `vi.resetModules` keeps the mocks. */
const REPLACES_MODULES = 'test/unit/**/*.mocks.test.ts';
/** One generous deadline for everything on real machines: no test judges how fast this host is. */
const DEADLINE_MS = 3_600_000;
const ON_MACHINES = { testTimeout: DEADLINE_MS, hookTimeout: DEADLINE_MS, fileParallelism: false };

/** The same for tests without machines. */
const WAIT_MS = 600_000;
/** Unit tests compare timeouts, also in `make test QUORATE_TIME_FACTOR=3`. */
const WITHOUT_FACTOR = { QUORATE_TIME_FACTOR: '' };
/** Unit tests with real programs, whole simulated runs or many generated cases. `make check` leaves them out. */
const SLOW = 'test/unit/**/*.slow.test.ts';
const SLOW_MOCKS = 'test/unit/**/*.slow.mocks.test.ts';
/** Unit tests reach no server of a company, and each process and TLS client would parse its CAs. */
const WITHOUT_CAS = { NODE_EXTRA_CA_CERTS: '' };
const UNIT = { env: { ...WITHOUT_FACTOR, ...WITHOUT_CAS }, testTimeout: WAIT_MS, hookTimeout: WAIT_MS };
/** The files share what they import, which takes longer than the tests. */
const SHARING = { ...UNIT, setupFiles: ['test/unit/setup.ts'], isolate: false };
/** Short tests end before V8's most costly optimisation pays, and most of their objects die young. */
const SHORT = { execArgv: ['--no-turbo-inlining', '--max-semi-space-size=64'] };

const SHARED_CLUSTER = 'test/support/shared-cluster.ts';
const BUILT_PAGE = 'test/dashboard/browser/build.ts';
/** Where the project of a fixture differs from the others. */
const OF_FIXTURES: Readonly<Partial<Record<FixtureName, TestProjectInlineConfiguration['test']>>> = {
  'shared-page': { globalSetup: [BUILT_PAGE, SHARED_CLUSTER] },
  // Upstream's tests run side by side. Each starts pods and checks whether they reach each other.
  policies: { globalSetup: ['test/network/policies/cluster.ts'], maxConcurrency: 2 },
  browser: { globalSetup: [BUILT_PAGE], testTimeout: WAIT_MS, hookTimeout: WAIT_MS },
  binaries: { ...UNIT, fileParallelism: true },
};
const TESTS = findTests(import.meta.dirname);

function projectOf(name: FixtureName): TestProjectInlineConfiguration['test'] {
  const { cluster, isShared, hasSite } = FIXTURES[name];
  return {
    name,
    env: {
      ...(cluster !== undefined && { QUORATE_TEST_CLUSTER: cluster }),
      // Outside the checkout, which the operator may be unable to read.
      ...(hasSite && { QUORATE_TEST_SITE: `/var/lib/quorate-test-${name}` }),
    },
    include: TESTS.filter(({ fixture }) => fixture === name).map(({ path }) => path),
    globalSetup: isShared ? [SHARED_CLUSTER] : [],
    ...ON_MACHINES,
    ...OF_FIXTURES[name],
  };
}

/** Scripts for machines and style sheets are imported as text, as in the bundles (scripts/bundle-options.mjs). */
const filesAsText = {
  name: 'files-as-text',
  enforce: 'pre' as const,
  resolveId: (source: string, importer = '') =>
    /\.(sh|awk|jq|pl|lua|css)$/.test(source) ? `${resolve(dirname(importer), source)}?raw` : undefined,
};

const PROJECTS: readonly TestProjectInlineConfiguration['test'][] = [
  { name: 'unit', include: ['test/unit/**/*.test.ts'], exclude: [REPLACES_MODULES, SLOW], ...SHARING, ...SHORT },
  { name: 'unit-mocks', include: [REPLACES_MODULES], exclude: [SLOW_MOCKS], ...UNIT, ...SHORT },
  { name: 'unit-mocks-slow', include: [SLOW_MOCKS], ...UNIT },
  { name: 'unit-slow', include: [SLOW], ...SHARING },
  ...FIXTURE_NAMES.map(projectOf),
];

// What each suite proves: docs/development/testing.md. `unit` needs neither root nor network, `browser` only Chromium.
export default defineConfig({
  plugins: [filesAsText],
  test: {
    sequence: { sequencer: ByPath },
    // The default leaves one core free; on two that is half of them.
    maxWorkers: '100%',
    // Without `css`, style sheets are empty.
    projects: PROJECTS.map((test) => ({ test: { ...test, css: true } })),
  },
});
