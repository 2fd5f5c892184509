import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import type { StepDetail } from './step.ts';

/** Stands in for the details of a query that failed. */
export function incompletePlan(error: unknown, what = 'the plan may omit effects of its steps'): readonly StepDetail[] {
  if (hasCode(error, 'ABORTED')) throw error;
  return [{ warning: `${what}: ${firstLine(messageOf(error))}` }];
}

/** A plan warning about what `list` finds. A failed listing is a warning too, not an empty list. */
export async function planWarning<T>(
  what: string,
  list: () => Promise<readonly T[]>,
  text: (found: readonly T[]) => string,
): Promise<readonly StepDetail[]> {
  try {
    const found = await list();
    return found.length === 0 ? [] : [{ warning: text(found) }];
  } catch (error) {
    return incompletePlan(error, `${what} cannot be listed`);
  }
}
