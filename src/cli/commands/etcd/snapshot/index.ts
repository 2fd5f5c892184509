import type { CommandGroup } from '../../../command.ts';
import { key } from './key/index.ts';

export const snapshot: CommandGroup = {
  name: 'snapshot',
  summary: 'create, list, verify, copy and rehearse backups',
  description:
    'A backup is one encrypted file with a snapshot of etcd and the keys and configuration of the control plane. Control planes make them on schedule (etcd.snapshots in cluster.yaml). These commands list and create backups, and prove that a backup can restore the cluster.',
  examples: [
    ['quorate etcd snapshot save', 'make a backup now'],
    ['quorate etcd snapshot list', ''],
    ['quorate etcd snapshot rehearse', 'test-restore the newest backup on this host'],
  ],
  commands: [
    { name: 'save', summary: 'make a backup now', load: () => import('./save.ts') },
    { name: 'list', alias: 'ls', summary: 'list backups and where they are stored', load: () => import('./list.ts') },
    { name: 'status', summary: 'show details of a backup', load: () => import('./status.ts') },
    { name: 'verify', summary: 'decrypt a backup and verify its contents', load: () => import('./verify.ts') },
    { name: 'prune', summary: 'remove old backups everywhere', load: () => import('./prune.ts') },
    { name: 'fetch', summary: 'copy a backup to this host', load: () => import('./fetch.ts') },
    {
      name: 'rehearse',
      summary: 'test-restore a backup without touching the cluster',
      load: () => import('./rehearse.ts'),
    },
    key,
  ],
};
