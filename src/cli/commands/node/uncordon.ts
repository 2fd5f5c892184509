import { Argument } from 'commander';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';
import { runScheduling } from './scheduling.ts';

export const command: CommandDefinition = {
  kind: 'NodeScheduling',
  description:
    'Marks nodes as schedulable again, even if quorate cordoned them. Pods that were moved away do not return by themselves. An interrupted move of a volume is rolled back, or finished if its last copy is verified.',
  examples: [['quorate node uncordon worker1 worker2', '']],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<nodes...>', 'names, as shown by quorate node list')],
};

export const run = (session: Session, { args: [names] }: Invocation<object, [names: string[]]>) =>
  runScheduling(session, 'uncordon', names);
