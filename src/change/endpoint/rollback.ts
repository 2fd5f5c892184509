import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';

/** Throws ROLLED_BACK if `verify` fails. An interrupted run is not rolled back: the next one finishes it. */
export async function verifyOrRollBack(
  ctx: Context,
  about: { readonly what: string; readonly hint: string },
  verify: () => Promise<void>,
  rollBack: () => Promise<void>,
): Promise<void> {
  try {
    await verify();
  } catch (cause) {
    if (ctx.signal.aborted || hasCode(cause, 'ABORTED')) throw cause;
    await rollBack();
    const text = `the change of ${about.what} was rolled back: ${messageOf(cause)}`;
    throw new QuorateError('ROLLED_BACK', text, { cause, hint: about.hint });
  }
}
