import type { CommandGroup } from '../../command.ts';

export const endpoint: CommandGroup = {
  name: 'endpoint',
  summary: 'find the clients that use an old address of the API',
  description:
    'Helps to move clients to the control plane endpoint. To change the endpoint, edit cluster.yaml and run quorate up.',
  examples: [['quorate endpoint clients', 'before you end an old endpoint or retire a control plane']],
  commands: [{ name: 'clients', summary: 'list who still uses an old address', load: () => import('./clients.ts') }],
};
