// The problems that no situation explains. Pure.

import { findProblems } from '../cluster/findings/condition.ts';
import type { Situation } from '../cluster/findings/finding.ts';
import { type ConditionProblem, type Explanation, explanationsOf } from '../cluster/findings/views.ts';
import { HEALTH_CONDITIONS } from '../cluster/health/health.ts';
import type { Observation } from '../cluster/observed.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** A problem that is explained on some of its machines keeps only the others. */
export function unexplainedProblems(
  spec: ClusterSpec,
  observed: Observation,
  situations: readonly Situation[],
): readonly ConditionProblem[] {
  const left = remainingProblems(findProblems(HEALTH_CONDITIONS, spec, observed), situations);
  const isApiDown = observed.apiServers.length > 0 && observed.apiServers.every(({ ready }) => !ready);
  const isOutageExplained = isApiDown && !left.some(({ condition }) => condition === 'api-servers');
  return isOutageExplained ? left.filter(({ needsApi }) => !needsApi) : left;
}

export function remainingProblems(
  problems: readonly ConditionProblem[],
  situations: readonly Situation[],
): readonly ConditionProblem[] {
  const explanations = situations.flatMap(explanationsOf);
  return problems.flatMap((one) => remainderOf(one, explanations) ?? []);
}

function remainderOf(problem: ConditionProblem, explanations: readonly Explanation[]): ConditionProblem | undefined {
  const matching = explanations.filter(
    ({ conditions, subject }) =>
      conditions.includes(problem.condition) && (subject === undefined || subject === problem.subject),
  );
  if (matching.some(({ machines }) => machines === undefined)) return undefined;
  if (problem.machines.length === 0) return problem;
  const machines = problem.machines.filter((name) => !matching.some((one) => one.machines?.includes(name)));
  return machines.length === 0 ? undefined : { ...problem, machines };
}
