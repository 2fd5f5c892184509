// Draws checked conditions.

import type { CheckedCondition } from '../../cluster/findings/condition.ts';
import { stateOf } from '../../core/check.ts';
import { signOf } from '../../core/terminal/sign.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** One condition a line. */
export function renderConditions(conditions: readonly CheckedCondition[], theme: Theme): string {
  return conditions
    .map((one) => `${signOf(stateOf(one), theme)} ${one.title}  ${theme.style.dim(one.detail)}`)
    .join('\n');
}
