import { Argument } from 'commander';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';
import { runPower } from './power.ts';

export const command: CommandDefinition = {
  kind: 'MachinePower',
  description:
    'Boots local machines that are down, with their data. Without names it starts all of them, which brings back the whole cluster after a reboot of this host. Hosts over SSH are switched on through their fence devices, without a wait for their boot; it exits with 12 if some have no device that works.',
  examples: [
    ['quorate machine start cp1', ''],
    ['quorate machine start', 'all machines'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('[machines...]', 'names, as shown by quorate machine list')],
};

export const run = (session: Session, { args: [names] }: Invocation<object, [names: string[]]>) =>
  runPower(session, 'start', names, 'started');
