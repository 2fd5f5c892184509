import type { CommandGroup } from '../../command.ts';

export const runs: CommandGroup = {
  name: 'runs',
  summary: 'see what earlier runs did, step by step',
  description:
    'Every command that changes a cluster writes a journal on this host. quorate keeps the newest 200, and never reads them to decide anything.',
  examples: [
    ['quorate runs list', ''],
    ['quorate runs show', 'the newest run'],
  ],
  commands: [
    { name: 'list', alias: 'ls', summary: 'list the runs on this host, newest first', load: () => import('./list.ts') },
    { name: 'show', summary: 'show the phases, steps and errors of a run', load: () => import('./show.ts') },
  ],
};
