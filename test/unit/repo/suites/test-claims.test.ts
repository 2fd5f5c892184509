// What the manual says about a test agrees with the test's code, and no case is outside the record.

import { describe, expect, it } from 'vitest';
import { FEATURES, networksOf, testsIn } from '../../../../scripts/docs/tested.ts';
import { FIXTURES } from '../../../../scripts/test/fixtures.ts';
import { stepsOf, testOf } from '../../../../scripts/test/steps.ts';
import { allTests, isWithin, type Test, testNamed } from '../../../../scripts/test/suites.ts';
import { STEP_VARIABLES, UNUSUAL_VARIABLES } from '../../../../scripts/test/variables.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { planWalk, SPLIT_BRAIN_SEED } from '../../../change/histories/plan.ts';
import { CLUSTER_NAMES, type ClusterName, clusterYaml } from '../../../support/clusters.ts';
import { importsOf, ROOT, resolveImport, sourcesBelow } from '../sources.ts';

const ALL = allTests(ROOT);
const FILES = sourcesBelow('test').filter(({ path }) => !path.startsWith('test/unit/'));

/** The test's file, and the folder of the same name. */
function codeOf({ name, path }: Test): string {
  const files = FILES.filter((file) => file.path === path || file.path.startsWith(`test/${name}/`));
  return files.map(({ text }) => text).join('\n');
}

function columnOf(test: Test): string {
  if (isWithin(test.name, 'adopt')) return 'adopted';
  if (test.fixture === 'vm') return 'vm';
  return FIXTURES[test.fixture].hasSite || /support\/hosts\/(ssh-hosts|volume-hosts|rack|site)\.ts/.test(codeOf(test))
    ? 'ssh'
    : 'local';
}

function clusterOf(test: Test): ClusterName {
  const [, whole, prefix] =
    /(?:(?:cluster(?:File|Yaml)|useServer)\(|(?:NAME|CLUSTER) = |TEST_CLUSTER', )'([\w-]+)'|`(mesh-)\$/.exec(
      codeOf(test),
    ) ?? [];
  const named = CLUSTER_NAMES.find((name) => (prefix === undefined ? name === whole : name.startsWith(prefix)));
  return named ?? FIXTURES[test.fixture].cluster ?? 'e2e';
}

function networksIn(test: Test): readonly string[] {
  const code = codeOf(test);
  const { cni } = parseSpec(clusterYaml(clusterOf(test))).spec.networking;
  // A table of networks.
  if (/title: '[^']*flannel[^']*', networking: /.test(code) && /cni: 'cilium'/.test(code)) return ['flannel', 'Cilium'];
  if (cni === 'cilium' || /describeCilium\(|cni: 'cilium'|'--cni', 'cilium'/.test(code)) return ['Cilium'];
  return /'(cni'\]|flannel'), 'cilium'/.test(code) ? [cni, 'Cilium'] : [cni];
}

describe('the manual', () => {
  const features = Object.values(FEATURES);

  it.each(['local', 'ssh', 'adopted'] as const)('has only such tests in the column %s', (column) => {
    const named = features.flatMap((feature) => feature[column]?.split(' ').map(testOf) ?? []);
    const misplaced = ALL.filter((test) => named.includes(test.name) && columnOf(test) !== column);
    expect(misplaced.map(({ name }) => name)).toEqual([]);
  });

  it("names the pod network of each test's cluster", () => {
    const named = features.flatMap(testsIn).map(testOf);
    const tests = ALL.filter(({ name }) => named.includes(name) && networksOf(name).length > 0);
    const claimed = tests.map(({ name }) => `${name}: ${networksOf(name)}`);
    expect(claimed).toEqual(tests.map((test) => `${test.name}: ${networksIn(test)}`));
  });

  it('credits a test that has steps only with a step', () => {
    expect(features.flatMap(testsIn).filter((key) => stepsOf(key).length > 0)).toEqual([]);
  });

  it('credits the random walk only with operations of its fixed seed', () => {
    const operations: Readonly<Record<string, readonly string[]>> = {
      'Add and remove machines': ['grow', 'shrink'],
      'Renew certificates': ['renew'],
      'Recover a lost quorum': ['recover-quorum'],
    };
    const credited = Object.entries(FEATURES).filter(([, feature]) => testsIn(feature).includes('change/histories'));
    const taken: readonly string[] = planWalk(SPLIT_BRAIN_SEED, 15).flatMap((step) =>
      'operation' in step ? [step.operation] : [],
    );
    const needed = credited.flatMap(([title]) => operations[title] ?? [title]);
    expect(needed.filter((operation) => !taken.includes(operation))).toEqual([]);
  });
});

describe('the record', () => {
  it('has every test file that make test does not run', () => {
    const paths = FILES.map(({ path }) => path).filter((path) => path.endsWith('.test.ts'));
    const others = paths.filter((path) => !ALL.some((test) => test.path === path));
    const fixtures = others.map((path) => testNamed(path.slice('test/'.length, -'.test.ts'.length)).fixture);
    expect([...new Set(fixtures)].sort()).toEqual(['balancers', 'binaries', 'browser']);
  });

  it('has every step', () => {
    const tests = FILES.filter(({ text }) => /^runSteps\(/m.test(text));
    const steps = FILES.flatMap(({ path, text }) =>
      [...text.matchAll(/^export const (\w+): (?:readonly )?Step\b/gm)].map(([, name]) => ({ path, name })),
    );
    const isTaken = ({ path, name }: (typeof steps)[number]): boolean =>
      tests.some(
        (test) =>
          importsOf(test).some(({ specifier }) => resolveImport(test, specifier) === path) &&
          new RegExp(`^runSteps\\([^;]*\\b${name}\\b`, 'm').test(test.text),
      );
    expect(steps).not.toEqual([]);
    expect(steps.filter((step) => !isTaken(step))).toEqual([]);
  });

  it('knows every variable that a test reads', () => {
    /** These say where things are and how they run. They choose no case. */
    const harmless = [
      /^(CI|HOME|PATH|NODE_FROM|npm_config_userconfig)$/,
      /^QUORATE_(\w+_DIR|CHROMIUM|CONTRACT_LEAK|HELM|SCREENSHOTS|SSH_CONFIG|TIME_FACTOR)$/,
      /^QUORATE_TEST_(CLUSTER|HAND_OVER|KEEP|KVM|LOGS|NODE|SITE)$/,
    ];
    const read = FILES.flatMap(
      ({ text }) => text.match(/(?<=process\.env\.)\w+|(?<=\{ )\w+(?=.*\} = process\.env;)/g) ?? [],
    );
    const choosing = read.filter((name) => !harmless.some((pattern) => pattern.test(name)));
    expect(choosing.filter((name) => ![...UNUSUAL_VARIABLES, ...STEP_VARIABLES].includes(name))).toEqual([]);
  });

  it('has no case that only a variable turns on', () => {
    const gate = /\b(runIf|skipIf|skip)\([^;{]*process\.env|\b(it|describe)\.(todo|only)\b/;
    expect(FILES.filter(({ text }) => gate.test(text)).map(({ path }) => path)).toEqual([]);
  });
});
