import type { CommandGroup } from '../../command.ts';
import { key } from './key/index.ts';

export const backup: CommandGroup = {
  name: 'backup',
  summary: 'make and check backups, look into them, and get objects back',
  description:
    'A backup is one encrypted file with a snapshot of etcd and the keys and configuration of the control plane. Control planes make them on schedule (etcd.snapshots in cluster.yaml). It has no data of volumes.',
  examples: [
    ['quorate backup save', 'make a backup now'],
    ['quorate backup diff', 'what was deleted or changed since the newest one'],
    ['quorate backup restore latest -n shop', 'get a namespace back'],
    ['quorate backup rehearse', 'test-restore the newest backup on this host'],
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
    { name: 'kubectl', summary: 'run kubectl against a backup, read-only', load: () => import('./kubectl.ts') },
    { name: 'diff', summary: 'list what was deleted or changed since a backup', load: () => import('./diff.ts') },
    { name: 'restore', summary: 'get a namespace or single objects back', load: () => import('./restore.ts') },
    key,
  ],
};
