import { Argument } from 'commander';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';
import { runPower } from './power.ts';

export const command: CommandDefinition = {
  kind: 'MachinePower',
  description:
    'Simulates a power failure of a local machine: it drops off the network, then all its processes end at once. Unlike a real power cut, it loses no unsynced data: this host still writes its page cache to disk. It asks first if etcd would lose its quorum. Hosts over SSH are refused.',
  examples: [
    ['quorate machine kill cp1', 'the API stays available through the virtual IP'],
    ['quorate machine start cp1', 'it recovers by itself'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [new Argument('<machines...>', 'names, as shown by quorate machine list')],
};

export const run = (session: Session, { args: [names] }: Invocation<object, [names: string[]]>) =>
  runPower(session, 'kill', names, 'killed');
