import type { CommandGroup } from '../../../command.ts';

export const key: CommandGroup = {
  name: 'key',
  summary: 'manage backup encryption keys',
  description:
    'Backups are encrypted for public keys (age recipients; with fips, P-384 keys). The private key is on the host that built the cluster, and for root on the control planes. With a passphrase or your own recipients, control planes have no unencrypted key.',
  examples: [
    ['quorate backup key export /media/usb/prod.agekey', 'keep a copy elsewhere'],
    ['quorate backup key show', ''],
    ['quorate backup key create --passphrase-file pass.txt', 'then a restore needs only the passphrase'],
  ],
  commands: [
    {
      name: 'show',
      summary: 'show who can decrypt backups, and whether this host can',
      load: () => import('./show.ts'),
    },
    { name: 'create', summary: 'make sure that this host can decrypt backups', load: () => import('./create.ts') },
    { name: 'export', summary: 'copy the backup key to a file', load: () => import('./export.ts') },
    {
      name: 'confirm',
      summary: 'record that you keep a copy of the key elsewhere',
      load: () => import('./confirm.ts'),
    },
  ],
};
