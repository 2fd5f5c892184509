import { Argument } from 'commander';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';
import { runScheduling } from './scheduling.ts';

export const command: CommandDefinition = {
  kind: 'NodeScheduling',
  description:
    'Marks nodes as unschedulable: their pods stay, and no new pods are scheduled. quorate never uncordons a node that you cordoned. It expects the machine of a cordoned control plane to go down, so it does not restart another control plane if that would cost the quorum.',
  examples: [['quorate node cordon worker1', '']],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<nodes...>', 'names, as shown by quorate node list')],
};

export const run = (session: Session, { args: [names] }: Invocation<object, [names: string[]]>) =>
  runScheduling(session, 'cordon', names);
