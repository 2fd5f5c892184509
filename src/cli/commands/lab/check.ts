import { FAMILIES } from '../../../core/error-codes.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import { checkLab, type LabCheck } from '../../../lab/check.ts';
import { chooseReadyLab } from '../../../lab/record.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { renderConditions } from '../../screens/conditions.ts';
import { exerciseNamed, STARTED_LAB_ARGUMENT } from './choice.ts';

export const command: CommandDefinition = {
  kind: 'LabCheck',
  description:
    'Inspects the cluster and shows each goal with its evidence. How you got there does not matter. Some labs also test the cluster: they stop a component while a client writes. That happens only when all other goals are reached, and is undone afterwards. The exit code is 0 when all goals are reached, and 7 when one is not.',
  examples: [
    ['quorate lab check', ''],
    ['quorate lab check verify-ha -o json', 'a named lab, as JSON'],
  ],
  takes: ['timeout'],
  arguments: [STARTED_LAB_ARGUMENT],
};

export async function run({ ctx }: Session, { args: [name] }: Invocation<object, [name?: string]>): Promise<Result> {
  const check = await checkLab(ctx, await chooseReadyLab(exerciseNamed(name)));
  return { data: check, text: (theme) => render(check, theme), exitCode: check.solved ? 0 : FAMILIES.kube };
}

export function render({ lab, solved, solvedAfterMs, goals }: LabCheck, theme: Theme): string {
  const { style } = theme;
  const reached = goals.filter(({ state }) => state === 'ok').length;
  const time = solvedAfterMs === undefined ? '' : `, ${formatDuration(solvedAfterMs)} after the start`;
  const verdict = solved
    ? `${style.green(`lab ${lab} is solved${time}`)}\n${style.dim('compare: quorate lab solution; remove it: quorate lab stop')}`
    : `${style.yellow(`${reached} of ${goals.length} goals are reached`)}\n${style.dim('a hint: quorate lab hint')}`;
  return `${renderConditions(goals, theme)}\n\n${verdict}`;
}
