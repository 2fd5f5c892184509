import { dirname, resolve } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { ByPath } from './test/support/sequencer.ts';

/** Unit tests that call `vi.mock`. */
const REPLACES_MODULES = 'test/unit/**/*.mocks.test.ts';
/** One generous deadline for everything on real machines: no test judges how fast this host is. */
const DEADLINE_MS = 3_600_000;
const ON_MACHINES = { testTimeout: DEADLINE_MS, hookTimeout: DEADLINE_MS, fileParallelism: false };

/** The same for tests without machines. */
const WAIT_MS = 600_000;
/** Unit tests compare timeouts, also in `make test QUORATE_TIME_FACTOR=3`. */
const WITHOUT_FACTOR = { QUORATE_TIME_FACTOR: '' };
/** A page of 500 machines takes a while, so it runs with the monitoring suite and not in `make test`. */
const LARGE_PAGE = 'test/browser/large.test.ts';

/** A suite that has the shared cluster to itself: it is built before the first file and removed after the last one. */
function onSharedCluster(name: string): TestProjectInlineConfiguration {
  const globalSetup = ['test/support/shared-cluster.ts'];
  return { test: { name, include: [`test/${name}/**/*.test.ts`], globalSetup, ...ON_MACHINES } };
}

/** A suite whose files make their own machines. */
function onOwnMachines(name: string): TestProjectInlineConfiguration {
  return { test: { name, include: [`test/${name}/**/*.test.ts`], ...ON_MACHINES } };
}

/** Scripts for machines and style sheets are imported as text, as in the bundles (scripts/bundle-options.mjs). */
const filesAsText = {
  name: 'files-as-text',
  enforce: 'pre' as const,
  resolveId: (source: string, importer = '') =>
    /\.(sh|awk|pl|css)$/.test(source) ? `${resolve(dirname(importer), source)}?raw` : undefined,
};

const PROJECTS: readonly TestProjectInlineConfiguration[] = [
  // The files share what they import, which takes longer than the tests. Those that replace modules cannot.
  {
    test: {
      name: 'unit',
      include: ['test/unit/**/*.test.ts'],
      exclude: [REPLACES_MODULES],
      setupFiles: ['test/unit/setup.ts'],
      testTimeout: WAIT_MS,
      hookTimeout: WAIT_MS,
      isolate: false,
      env: WITHOUT_FACTOR,
    },
  },
  {
    test: {
      name: 'unit-mocks',
      include: [REPLACES_MODULES],
      env: WITHOUT_FACTOR,
      testTimeout: WAIT_MS,
      hookTimeout: WAIT_MS,
    },
  },
  {
    test: {
      name: 'browser',
      include: ['test/browser/**/*.test.ts'],
      exclude: [LARGE_PAGE],
      globalSetup: ['test/browser/build.ts'],
      testTimeout: WAIT_MS,
      hookTimeout: WAIT_MS,
      fileParallelism: false,
    },
  },
  {
    test: {
      name: 'main',
      include: ['test/main/**/*.test.ts'],
      env: { QUORATE_TEST_CLUSTER: 'test/main/cluster.yaml' },
      ...ON_MACHINES,
    },
  },
  {
    test: {
      name: 'systems',
      include: ['test/systems/**/*.test.ts', 'test/main/main.test.ts'],
      env: { QUORATE_TEST_CLUSTER: 'test/systems/cluster.yaml' },
      ...ON_MACHINES,
    },
  },
  {
    test: {
      name: 'policies',
      include: ['test/policies/**/*.test.ts'],
      globalSetup: ['test/policies/cluster.ts'],
      env: { QUORATE_TEST_CLUSTER: 'test/policies/cluster.yaml' },
      // Upstream's tests run side by side. Each starts pods and looks whether they reach each other.
      maxConcurrency: 2,
      ...ON_MACHINES,
    },
  },
  onOwnMachines('adopt'),
  onOwnMachines('arm64'),
  onOwnMachines('assess'),
  onOwnMachines('aws'),
  onOwnMachines('balancers'),
  onOwnMachines('contract'),
  onOwnMachines('clusters'),
  onOwnMachines('install'),
  onOwnMachines('manual'),
  onOwnMachines('upgrades'),
  onOwnMachines('histories'),
  // An emulated machine uses one core, so two files run at a time.
  { test: { name: 'vm', include: ['test/vm/*.test.ts'], ...ON_MACHINES, fileParallelism: true, maxWorkers: 2 } },
  {
    test: {
      name: 'monitoring',
      include: ['test/monitoring/**/*.test.ts', LARGE_PAGE],
      globalSetup: ['test/browser/build.ts', 'test/support/shared-cluster.ts'],
      ...ON_MACHINES,
    },
  },
  ...['look', 'usage', 'reports', 'change', 'loss', 'drills', 'recovery', 'alerts'].map(onSharedCluster),
];

// What each suite proves: docs/development/testing.md. `unit` needs neither root nor network, `browser` only Chromium.
export default defineConfig({
  test: {
    sequence: { sequencer: ByPath },
    // The default leaves one core free; on two that is half of them.
    maxWorkers: '100%',
    // Projects do not inherit plugins. Without `css`, style sheets are empty.
    projects: PROJECTS.map(({ test }) => ({ test: { ...test, css: true }, plugins: [filesAsText] })),
  },
});
