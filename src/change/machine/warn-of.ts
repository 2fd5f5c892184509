import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import type { StepDetail } from '../step.ts';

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
    if (hasCode(error, 'ABORTED')) throw error;
    return [{ warning: `${what} cannot be listed: ${firstLine(messageOf(error))}` }];
  }
}
