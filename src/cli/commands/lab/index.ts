import type { CommandGroup } from '../../command.ts';

export const lab: CommandGroup = {
  name: 'lab',
  summary: 'practise with clusters on this host that are broken or unfinished',
  description:
    'Exercises for people who prepare for an exam or train a team. Each one creates a small kubeadm cluster of its own on this host and gives you a task. Solve it in any way; quorate inspects the cluster and shows which goals you have reached. docs/guides/labs.md has more.',
  examples: [
    ['quorate lab list', 'all exercises'],
    ['quorate lab start etcd-member', 'create the cluster, and show the task'],
    ['quorate lab check', 'which goals are reached, and what is missing'],
    ['quorate lab stop', 'remove the cluster'],
  ],
  commands: [
    { name: 'list', alias: 'ls', summary: 'list all exercises', load: () => import('./list.ts') },
    {
      name: 'start',
      summary: 'create the cluster of an exercise, and show the task',
      load: () => import('./start.ts'),
    },
    { name: 'hint', summary: 'show the next hint', load: () => import('./hint.ts') },
    { name: 'check', summary: 'check which goals are reached', load: () => import('./check.ts') },
    { name: 'solution', summary: 'explain a solution, with its commands', load: () => import('./solution.ts') },
    { name: 'stop', summary: 'remove a lab with its machines', load: () => import('./stop.ts') },
  ],
};
