// The whole result for each fault, so that a change of one check shows what else it changes.

import { expect, it } from 'vitest';
import { renderDiagnosis } from '../../../src/cli/screens/diagnosis.ts';
import { runChecks } from '../../../src/cluster/findings/condition.ts';
import { CONDITION_IDS } from '../../../src/cluster/findings/needs.ts';
import { CHECKS, HEALTH_CONDITIONS } from '../../../src/cluster/health/health.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import { healthy, spec, WITH_RULE, WITHOUT_RULE } from './faults.ts';

const cases = Object.entries({ ...WITH_RULE, ...WITHOUT_RULE }).map(
  ([name, fault]) => [name, fault(healthy, 'cp2')] as const,
);

it('is as recorded', async () => {
  const screens = cases.map(([name, observed]) => {
    const { conditions, ...judgement } = judgeCluster(spec, { observed });
    const problems = conditions.filter(({ state }) => state === 'failed');
    const failed = problems.map(({ id, detail }) => `fails ${id}: ${detail}`);
    return [`## ${name}`, ...failed, renderDiagnosis({ cluster: spec.name, ...judgement, problems }, PLAIN_THEME)].join(
      '\n',
    );
  });
  await expect(`${screens.join('\n\n')}\n`).toMatchFileSnapshot('../../golden/status/faults.txt');
});

it('has no finding that fails the condition of another check, which a wait would miss', () => {
  const strays = cases.flatMap(([, observed]) =>
    CHECKS.flatMap((check) =>
      runChecks([check], spec, observed).filter(({ fails }) => fails && !('id' in check && check.id === fails)),
    ),
  );
  expect(strays).toEqual([]);
});

it('has a check for each condition', () => {
  expect(judgeCluster(spec, { observed: healthy }).conditions.at(-1)?.id).toBe('workloads');
  expect([...HEALTH_CONDITIONS.map(({ id }) => id), 'workloads']).toEqual(CONDITION_IDS);
});
