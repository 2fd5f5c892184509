// One fault never hides another: `diagnose` explains or prints every problem.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { renderDiagnosis } from '../../../src/cli/screens/diagnosis.ts';
import { evaluate, findProblems } from '../../../src/cluster/findings/condition.ts';
import { type ConditionProblem, publish } from '../../../src/cluster/findings/views.ts';
import { HEALTH_CONDITIONS } from '../../../src/cluster/health/health.ts';
import type { Observation } from '../../../src/cluster/observed.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { suspectNames } from '../../../src/diagnosis/advice/suspects.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { unexplainedProblems } from '../../../src/diagnosis/unexplained.ts';
import { API_DOWN, type Seen } from '../../helpers/observed.ts';
import { withDead } from '../change/up/scenario.ts';
import { healthy, spec, WITH_RULE, WITHOUT_RULE } from './faults.ts';

/** cp1 leads etcd and holds the virtual IP. */
const FOLLOWERS = ['cp2', 'cp3', 'cp4', 'cp5'];

interface Outcome {
  readonly text: string;
  readonly titles: readonly string[];
  readonly unexplained: readonly ConditionProblem[];
  readonly suspects: readonly string[];
}

function diagnose(seen: Observation): Outcome {
  const situations = situationsOf(spec, seen);
  const problems = evaluate(HEALTH_CONDITIONS, spec, seen).filter(({ state }) => state === 'failed');
  const unexplained = unexplainedProblems(spec, seen, situations);
  return {
    text: renderDiagnosis(
      { cluster: spec.name, situations: situations.map(publish), checks: [], problems, unexplained },
      PLAIN_THEME,
    ),
    titles: situations.map(({ title }) => title),
    unexplained,
    suspects: suspectNames(situations, unexplained),
  };
}

const problemsOn = (seen: Seen, name: string): readonly ConditionProblem[] =>
  findProblems(HEALTH_CONDITIONS, spec, seen).filter(({ machines }) => machines.includes(name));

it.each(Object.entries(WITH_RULE))('a situation explains all problems of: %s', (_name, fault) => {
  const seen = fault(healthy, 'cp2');
  expect(problemsOn(seen, 'cp2')).not.toEqual([]);
  expect(diagnose(seen).unexplained).toEqual([]);
});

it('of two faults on two machines, every problem is explained or printed', async () => {
  const all = { ...WITH_RULE, ...WITHOUT_RULE };
  const kinds = fc.constantFrom(...(Object.keys(all) as (keyof typeof all)[]));
  const machines = fc.shuffledSubarray(FOLLOWERS, { minLength: 2, maxLength: 2 });
  const property = fc.property(kinds, kinds, machines, (first, second, [a = '', b = '']) => {
    const seen = all[second](all[first](healthy, a), b);
    const { text, suspects } = diagnose(seen);
    for (const [kind, name] of [
      [first, a],
      [second, b],
    ] as const) {
      const expected =
        kind in WITH_RULE
          ? situationsOf(spec, all[kind](healthy, name)).map(({ title }) => title)
          : problemsOn(seen, name).map((problem) => problem.text);
      expect(expected).not.toEqual([]);
      for (const words of expected) expect(text).toContain(words);
      if (kind in WITHOUT_RULE) expect(suspects).toContain(name);
    }
  });
  await fc.assert(property, { numRuns: 200 });
});

it.each([
  ['failed backup', 'cp3', 'unready API server', 'every API server is ready: cp2: HTTP 500\n'],
  ['broken API server', 'cp3', 'unready API server', 'every API server is ready: cp2: HTTP 500\n'],
  ['failed backup', 'cp2', 'second holder of the virtual IP', 'cp1 and cp2 hold it'],
  ['stopped keepalived', 'cp2', 'queued HAProxy', 'every service runs: haproxy is inactive on cp2\n'],
  ['full disk', 'cp2', 'failing df', 'disks have free space: df fails on cp2'],
  ['crashing kubelet', 'cp2', 'wrong clock', 'clocks agree: cp2 is'],
] as const)('a %s on %s does not hide this on cp2: %s', (known, name, other, line) => {
  const { text, titles, suspects } = diagnose(WITHOUT_RULE[other](WITH_RULE[known](healthy, name), 'cp2'));
  expect(titles).toHaveLength(1);
  expect(text).toContain(line);
  expect(suspects).toContain('cp2');
});

it('broken API servers explain an API that does not respond only if all of them are broken', () => {
  const left = (names: readonly string[]) =>
    diagnose({ ...names.reduce(WITH_RULE['broken API server'], healthy), kube: API_DOWN }).unexplained;
  expect(left(['cp1', ...FOLLOWERS])).toEqual([]);
  expect(left(FOLLOWERS).map(({ condition }) => condition)).toContain('nodes');
});

it('a lost quorum explains the API, and not a dead worker', () => {
  const seen = ['cp2', 'cp3', 'cp4', 'w1'].reduce(withDead, healthy);
  const { unexplained } = diagnose({ ...seen, etcd: undefined, kube: API_DOWN });
  expect(unexplained).toMatchObject([{ text: 'w1 is unreachable' }]);
});
