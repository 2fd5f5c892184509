import type { Theme } from '../../../core/terminal/theme.ts';
import type { SolutionStep } from '../../../lab/exercise.ts';
import { chooseReadyLab } from '../../../lab/record.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { exerciseNamed, STARTED_LAB_ARGUMENT, wrap } from './choice.ts';

export const command: CommandDefinition = {
  kind: 'LabSolution',
  description:
    'Explains one way to solve the lab, with the commands for each machine and the addresses of this lab. There are other solutions, and the check accepts them all.',
  examples: [['quorate lab solution', '']],
  arguments: [STARTED_LAB_ARGUMENT],
};

export async function run(_session: Session, { args: [name] }: Invocation<object, [name?: string]>): Promise<Result> {
  const lab = await chooseReadyLab(exerciseNamed(name));
  const steps = lab.exercise.solution(lab);
  const { name: cluster } = lab.spec;
  return {
    data: { lab: lab.exercise.name, cluster, steps },
    text: (theme) => render(steps, cluster, theme),
  };
}

export function render(steps: readonly SolutionStep[], cluster: string, theme: Theme): string {
  const { style } = theme;
  const parts = steps.map(({ does, on, run: script, gives }, at) => [
    style.bold(wrap(`${at + 1}. ${does}`, theme)),
    style.cyan(`On ${on.join(', ')}:`),
    '',
    // Not indented, because a here-document's terminator must start its line.
    script,
    '',
    ...(gives === undefined ? [] : [`Copy the last line of the output: in the next step it is ${gives}='...'`, '']),
  ]);
  return [...parts.flat(), style.dim(`a shell on a machine: quorate machine shell cp1 --cluster ${cluster}`)].join(
    '\n',
  );
}
