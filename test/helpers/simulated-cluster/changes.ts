// The lines that commands on a host add to the cluster's log, for tests of their order.
import type { Call } from './programs.ts';

/** Of a command that has succeeded. Undefined if it is not logged. */
export function describeCommand(program: string, { cluster, host, args }: Call): string | undefined {
  if (program !== 'tell-haproxy') {
    const change = changeOf(program, args);
    return change && `${host.spec.name}: ${change}`;
  }
  // Every HAProxy gets the same command.
  if (host !== cluster.hosts.findLast(({ spec }) => spec.role === 'control-plane')) return undefined;
  return `${args[1]}: ${args[2]?.includes('drain') ? 'leave' : 'join'} HAProxy`;
}

function changeOf(program: string, [first = '', second]: readonly string[]): string | undefined {
  switch (program) {
    case 'reboot-once':
      return 'reboot';
    case 'terminate':
      return 'stop the API server';
    case 'upgrade-packages':
      return first === 'download' ? undefined : 'install';
    case 'systemctl':
      return first === 'restart' && second === 'keepalived.service' ? 'give up the virtual IP' : undefined;
    case 'carry-images':
      return ['inspect', 'restore'].includes(first) ? undefined : first;
    case 'repair-node':
      return ['stage', 'is_idle'].includes(first) ? undefined : first;
    default:
      return undefined;
  }
}
