import type { CommandGroup } from '../../command.ts';

export const hubble: CommandGroup = {
  name: 'hubble',
  summary: 'see which connections Cilium allows and blocks',
  description:
    "Shows what Cilium's agents have recorded about connections between pods, on all nodes at once. It needs Cilium as the pod network, and opens no port.",
  examples: [
    ['quorate hubble blocked', 'who was blocked in the last ten minutes, and by which policy'],
    ['quorate hubble observe --follow --namespace shop', 'connections of a namespace, live'],
    ['quorate hubble status', 'what each node has recorded'],
  ],
  commands: [
    { name: 'observe', summary: 'show connections, also live', load: () => import('./observe.ts') },
    {
      name: 'blocked',
      summary: 'list blocked connections, with the policy that blocked them',
      load: () => import('./blocked.ts'),
    },
    { name: 'status', summary: 'show what each node has recorded', load: () => import('./status.ts') },
  ],
};
