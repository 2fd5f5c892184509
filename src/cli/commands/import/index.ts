import type { CommandGroup } from '../../command.ts';

export const imports: CommandGroup = {
  name: 'import',
  summary: 'keep changes that were made elsewhere',
  description:
    'Terraform creates and destroys machines, and people edit files on them, which the next quorate up reverts. settings and terraform write such changes into cluster.yaml. kubeadm writes them into the ConfigMaps and patches of an adopted cluster.',
  examples: [
    ['quorate import settings', 'keep what was changed by hand; quorate plan shows it'],
    ['quorate import terraform infra', 'import the machines from the configuration in infra'],
  ],
  commands: [
    {
      name: 'kubeadm',
      summary: "write manual changes of an adopted cluster into kubeadm's configuration",
      load: () => import('./kubeadm.ts'),
    },
    {
      name: 'settings',
      summary: 'write settings that were changed by hand into cluster.yaml',
      load: () => import('./settings.ts'),
    },
    {
      name: 'terraform',
      summary: 'write the machines that Terraform has created into cluster.yaml',
      load: () => import('./terraform.ts'),
    },
  ],
};
