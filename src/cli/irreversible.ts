// Asks for the names of what cannot be taken back. --yes does not answer this question.
import {
  type Irreversible,
  matchNames,
  namesToConfirm,
  unconfirmedError,
  withoutNames,
} from '../change/plan/irreversible.ts';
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

/** A terminal takes no longer line: 1,024 bytes on macOS, and 4,096 on Linux. */
const LONGEST_ANSWER = 1_000;

/** One prompt for all names. Returns those for Evidence.confirm. Throws CONFIRMATION_NEEDED, ABORTED. */
export async function confirmEffects(session: Session, question: Question): Promise<readonly string[]> {
  const { text, cluster, irreversible, ...briefing } = question;
  const { confirmed = [] } = session.options;
  const lacksCluster = cluster !== undefined && !confirmed.includes(cluster);
  // The name of the cluster does not also stand for a machine of that name.
  const given = cluster === undefined ? confirmed : withoutNames(confirmed, [cluster]);
  const { open, unused } = matchNames(given, irreversible);
  if (cluster !== undefined && (open.length === 0 || (unused.length > 0 && lacksCluster))) {
    const typed = lacksCluster ? unused.join(',') || undefined : cluster;
    await session.confirmName(`${text}. Type the name of the cluster to continue:`, cluster, typed, briefing);
  } else if (open.length === 0) await session.confirm(text, briefing);
  else {
    const names = [...(lacksCluster ? [cluster] : []), ...namesToConfirm(open)];
    const answer = names.join(',');
    const refusal = unconfirmedError({ open, unused: unused.filter((name) => name !== cluster) }, names);
    if (answer.length > LONGEST_ANSWER) throw refusal;
    const prompt = `${text}${cluster === undefined ? '' : '.'} ${meaningOf(open)}, type ${answer}:`;
    await session.confirmName(prompt, answer, undefined, briefing).catch((error: unknown) => {
      throw hasCode(error, 'CONFIRMATION_NEEDED') ? refusal : error;
    });
  }
  return [...given, ...namesToConfirm(open)];
}

/** What a person states by typing the names. */
function meaningOf(effects: readonly Irreversible[]): string {
  const machines = namesToConfirm(effects.filter(({ effect }) => effect === 'frees-pods'));
  if (machines.length === 0) return 'To give up this data';
  const losesData = effects.some(({ effect }) => effect !== 'frees-pods');
  return `If you have seen ${machines.join(', ')} switched off${losesData ? ', and give up this data' : ''}`;
}
