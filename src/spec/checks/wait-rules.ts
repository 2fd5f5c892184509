import { formatPath, invalid, type SpecFinding } from '../problem.ts';
import { CEL_VARIABLES, expressionProblem } from '../settings/cel.ts';
import type { SpecView } from './view.ts';

export function* checkWaitRules({ spec }: SpecView): Iterable<SpecFinding> {
  for (const [index, rule] of (spec.rollingUpdate?.waitFor ?? []).entries()) {
    const problem = rule?.expr ? expressionProblem(rule.expr) : undefined;
    if (problem === undefined) continue;
    const path = ['spec', 'rollingUpdate', 'waitFor', index, 'expr'];
    const fix = `write a condition such as status.phase == 'Ready'; it can use ${CEL_VARIABLES.join(', ')}`;
    yield invalid(path, `${formatPath(path)} is not a valid CEL expression: ${problem}`, fix);
  }
}
