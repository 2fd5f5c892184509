import type { CommandGroup } from '../../command.ts';

export const machine: CommandGroup = {
  name: 'machine',
  summary: 'list, start, stop, reboot and enter the machines of the cluster',
  description:
    'A machine is a host that runs a node. You can shut down, reboot and run commands on any of them. Machines that quorate created on this host can also be killed as in a power failure.',
  examples: [
    ['quorate machine list', ''],
    ['quorate machine kill cp1', 'pull the plug: the API stays available'],
    ['quorate machine start', 'all machines, after a reboot of this host'],
  ],
  commands: [
    { name: 'list', alias: 'ls', summary: 'show every machine and its state', load: () => import('./list.ts') },
    { name: 'start', summary: 'start machines', load: () => import('./start.ts') },
    { name: 'stop', summary: 'shut machines down', load: () => import('./stop.ts') },
    { name: 'kill', summary: 'power off machines without a shutdown', load: () => import('./kill.ts') },
    { name: 'reboot', summary: 'reboot machines in turn, without an outage', load: () => import('./reboot.ts') },
    { name: 'restart', summary: 'restart one component of the control plane', load: () => import('./restart.ts') },
    { name: 'replace', summary: 'replace a machine that is permanently lost', load: () => import('./replace.ts') },
    { name: 'exec', summary: 'run a command on a machine', load: () => import('./exec.ts') },
    { name: 'shell', summary: 'open a root shell on a machine', load: () => import('./shell.ts') },
    { name: 'logs', summary: 'show the logs of a machine, or of one component on it', load: () => import('./logs.ts') },
  ],
};
