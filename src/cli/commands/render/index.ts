import type { CommandGroup } from '../../command.ts';

export const render: CommandGroup = {
  name: 'render',
  summary: 'generate configuration for other tools from cluster.yaml',
  description: 'Turns a cluster file into the configuration of another Kubernetes distribution. Contacts no machine.',
  examples: [['quorate render rke2 --dir rke2', 'for RKE2, with the commands to install it']],
  commands: [
    {
      name: 'rke2',
      summary: "write RKE2's config.yaml for each machine",
      load: () => import('./rke2.ts'),
    },
  ],
};
