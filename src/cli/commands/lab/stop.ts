import { formatDuration } from '../../../core/time/wait.ts';
import { chooseLab } from '../../../lab/record.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { removeLab } from '../../operations/down.ts';
import { exerciseNamed, STARTED_LAB_ARGUMENT } from './choice.ts';

export const command: CommandDefinition = {
  kind: 'LabStop',
  description:
    "Removes the machines of a lab with their disks, its network, and quorate's records of it. Does not ask, because a lab has nothing to keep.",
  examples: [
    ['quorate lab stop', 'if only one lab exists'],
    ['quorate lab stop etcd-member', 'a named lab'],
  ],
  takes: ['timeout'],
  arguments: [STARTED_LAB_ARGUMENT],
};

export async function run({ ctx }: Session, { args: [name] }: Invocation<object, [name?: string]>): Promise<Result> {
  const lab = await chooseLab(exerciseNamed(name));
  const { cluster, destroyed, durationMs } = await removeLab(ctx, lab);
  const text = `removed lab ${lab.exercise.name}`;
  return {
    data: { lab: lab.exercise.name, cluster, destroyed, durationMs },
    text: ({ style, glyphs, waitedMs }) =>
      `${style.green(glyphs.ok)} ${text}  ${style.dim(formatDuration(waitedMs ?? durationMs))}`,
  };
}
