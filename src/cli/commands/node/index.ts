import type { CommandGroup } from '../../command.ts';

export const node: CommandGroup = {
  name: 'node',
  summary: 'list, cordon, drain and fence nodes',
  description:
    'The nodes of the cluster as Kubernetes sees them. Drain a node before you work on its machine, and uncordon it afterwards.',
  examples: [
    ['quorate node list', ''],
    ['quorate node drain worker1', 'before its machine goes down'],
    ['quorate node uncordon worker1', 'when it is back'],
  ],
  commands: [
    {
      name: 'list',
      alias: 'ls',
      summary: 'show every node, and whether it is cordoned',
      load: () => import('./list.ts'),
    },
    { name: 'cordon', summary: 'mark nodes as unschedulable', load: () => import('./cordon.ts') },
    { name: 'uncordon', summary: 'mark nodes as schedulable', load: () => import('./uncordon.ts') },
    { name: 'drain', summary: 'cordon nodes and evict their pods', load: () => import('./drain.ts') },
    { name: 'fence', summary: 'move the pods of a dead node at once', load: () => import('./fence.ts') },
    { name: 'unfence', summary: 'let a fenced node take pods again', load: () => import('./unfence.ts') },
  ],
};
