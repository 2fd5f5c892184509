import type { CommandGroup } from '../../command.ts';

export const drill: CommandGroup = {
  name: 'drill',
  summary: 'inject faults into the cluster, and measure what clients notice',
  description:
    'Each scenario starts with a healthy cluster, breaks something while clients write, read and watch from outside, heals it, and waits until the cluster is healthy again. What the clients saw is stored and judged: pass, fail, or unknown if the evidence is insufficient. docs/guides/drills.md explains what is measured, and how.',
  examples: [
    ['quorate drill list', 'all scenarios, and which ones this cluster can run'],
    ['quorate drill show api-server-kill', 'its faults, and their impact on this cluster'],
    ['quorate drill run api-server-kill', 'asks first'],
    ['quorate drill report', 'the report of the last run'],
  ],
  commands: [
    { name: 'list', alias: 'ls', summary: 'list all scenarios', load: () => import('./list.ts') },
    { name: 'show', summary: 'show what a scenario does to this cluster', load: () => import('./show.ts') },
    { name: 'run', summary: 'run scenarios, and judge what clients saw', load: () => import('./run.ts') },
    { name: 'check', summary: 'judge a stored run again', load: () => import('./check.ts') },
    { name: 'report', summary: 'show the report of one or several runs', load: () => import('./report.ts') },
    { name: 'heal', summary: 'undo what an interrupted drill has left behind', load: () => import('./heal.ts') },
  ],
};
