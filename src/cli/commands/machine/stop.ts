import { Argument } from 'commander';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';
import { runPower } from './power.ts';

export const command: CommandDefinition = {
  kind: 'MachinePower',
  description:
    'Shuts machines down cleanly, without a drain. Without names it shuts down the whole cluster: it saves a backup, stops the applications whatever their PodDisruptionBudgets say, then the workers, then the control planes. With --timeout, slow stages are cut short so that the later ones still run. It asks first, except for local machines whose loss keeps the quorum. It exits with 12 if a machine may still run.',
  examples: [
    ['quorate machine stop worker1', ''],
    ['quorate machine stop', 'the whole cluster'],
    ['quorate machine stop --yes --timeout 5m', 'from a UPS'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [new Argument('[machines...]', 'names, as shown by quorate machine list')],
};

export const run = (session: Session, { args: [names] }: Invocation<object, [names: string[]]>) =>
  runPower(session, 'stop', names, 'stopped');
