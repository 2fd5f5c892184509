// Asks for the names of what cannot be taken back. --yes does not answer this question.
import { type Irreversible, namesToConfirm, unconfirmedError } from '../change/plan/irreversible.ts';
import { hasCode } from '../core/errors.ts';
import type { ConfirmationPrompt } from './confirm.ts';
import type { Session } from './session.ts';

export interface Question extends ConfirmationPrompt {
  /** Without `cluster`: a question for y/N. With it: what the command loses. */
  readonly text: string;
  /** The name of a cluster whose state is replaced. */
  readonly cluster?: string;
  readonly irreversible: readonly Irreversible[];
}

/** One prompt for all names. Returns the confirmed names. Throws CONFIRMATION_NEEDED, ABORTED. */
export async function confirmEffects(session: Session, question: Question): Promise<readonly string[]> {
  const { text, cluster, irreversible, ...briefing } = question;
  const { confirmed: given = [] } = session.options;
  const needed = namesToConfirm(irreversible);
  const open = irreversible.filter(({ name, device }) => device === undefined && !given.includes(name));
  const others = given.filter((name) => !needed.includes(name));
  if (cluster !== undefined && (open.length === 0 || (others.length > 0 && !given.includes(cluster)))) {
    const typed = given.includes(cluster) ? cluster : others.join(',') || undefined;
    await session.confirmName(`${text}. Type the name of the cluster to continue:`, cluster, typed, briefing);
  } else if (open.length === 0) await session.confirm(text, briefing);
  else {
    const names = [...(cluster === undefined || given.includes(cluster) ? [] : [cluster]), ...namesToConfirm(open)];
    const machines = namesToConfirm(open.filter(({ effect }) => effect === 'frees-pods'));
    const claim = machines.length === 0 ? 'To continue' : `If you have seen ${machines.join(', ')} switched off`;
    const prompt = `${text}${cluster === undefined ? '' : '.'} ${claim}, type ${names.join(',')}:`;
    await session.confirmName(prompt, names.join(','), undefined, briefing).catch((error: unknown) => {
      throw hasCode(error, 'CONFIRMATION_NEEDED') ? unconfirmedError(open, names) : error;
    });
  }
  return [...given, ...needed];
}
