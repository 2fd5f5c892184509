import { chooseReadyLab, writeRecord } from '../../../lab/record.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { exerciseNamed, STARTED_LAB_ARGUMENT, wrap } from './choice.ts';

export const command: CommandDefinition = {
  kind: 'LabHint',
  description:
    'Shows the next hint. The first hint only points in a direction, and the last is almost the solution. After that, shows all hints.',
  examples: [['quorate lab hint', '']],
  arguments: [STARTED_LAB_ARGUMENT],
};

export async function run(_session: Session, { args: [name] }: Invocation<object, [name?: string]>): Promise<Result> {
  const lab = await chooseReadyLab(exerciseNamed(name));
  const { exercise, record } = lab;
  const hints = exercise.hints(lab);
  const isNew = record.hints < hints.length;
  const given = Math.min(record.hints + 1, hints.length);
  if (isNew) await writeRecord(exercise, { ...record, hints: given });
  const shown = hints.slice(isNew ? given - 1 : 0, given).map((text, at) => ({ number: isNew ? given : at + 1, text }));
  return {
    data: { lab: exercise.name, hints: shown, total: hints.length },
    text: (theme) => {
      const { style } = theme;
      const lines = shown.map(
        ({ number, text }) => `${style.cyan(`Hint ${number} of ${hints.length}`)}\n${wrap(text, theme)}`,
      );
      const next = given < hints.length ? [] : [style.dim('no more hints; next: quorate lab solution')];
      return [...lines, ...next].join('\n\n');
    },
  };
}
