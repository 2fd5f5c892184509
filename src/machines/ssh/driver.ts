// User-owned machines, reached with OpenSSH. quorate cannot power them on or off.

import { Semaphore } from '../../core/semaphore.ts';
import type { MachineDriver } from '../machine.ts';
import { Connection } from './connection.ts';
import { sshMachine } from './ssh-machine.ts';
import { sshTarget } from './target.ts';

export { sshCommand } from './client.ts';
export { configuredHosts, type HostChoice, parseHostChoice } from './host-choice.ts';
export { hostNameOf } from './settings.ts';

/** ssh processes in parallel, over all machines; each takes a few MB. */
const MAX_PROCESSES = 32;

export function createSshDriver(): MachineDriver {
  const processes = new Semaphore(MAX_PROCESSES);
  const connections = new Map<string, Connection>();
  return {
    kind: 'ssh',
    machine: (_spec, machine) => {
      const target = sshTarget(machine);
      const key = JSON.stringify([target.host, target.user, target.port, target.keyPath]);
      const connection = connections.get(key) ?? new Connection(target, processes);
      connections.set(key, connection);
      return sshMachine(machine, connection);
    },
  };
}
