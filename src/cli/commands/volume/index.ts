import type { CommandGroup } from '../../command.ts';

export const volume: CommandGroup = {
  name: 'volume',
  summary: 'list, purge and recover the data of local volumes',
  description:
    'With storage.keepDeleted in cluster.yaml, the data of a deleted local volume stays on its node for a time. quorate backup restore brings it back with its claim.',
  examples: [
    ['quorate volume list', ''],
    ['quorate volume purge shop/data-db-0', ''],
  ],
  commands: [
    { name: 'list', alias: 'ls', summary: 'list deleted volumes whose data is kept', load: () => import('./list.ts') },
    { name: 'purge', summary: 'delete kept data before it expires', load: () => import('./purge.ts') },
    { name: 'recover', summary: 'bind each claim to the newest copy of its data', load: () => import('./recover.ts') },
  ],
};
