import { Argument } from 'commander';
import { findKeyCopies } from '../../../../backup-archive/key-copies.ts';
import { exportKey } from '../../../../backup-archive/keys.ts';
import { openFleet } from '../../../../change/open/open-fleet.ts';
import { cipherNameOf } from '../../../../spec/settings/backup-ciphers.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotKeyExport',
  description:
    'Copies the private keys that decrypt the backups to a new file, from this host and from the control planes. Store the copy away from both. With the key and a backup, anyone can read everything in the cluster, including Secrets. To restore with the copy: quorate restore BACKUP --identity FILE.',
  examples: [
    ['quorate backup key export /media/usb/prod.agekey', ''],
    ['quorate -f prod.yaml backup key export prod.agekey', 'then move it into a password manager'],
  ],
  takes: ['cluster'],
  arguments: [new Argument('<file>', 'a file that does not exist yet')],
};

export async function run(session: Session, { args }: Invocation<object, [string]>): Promise<Result> {
  const spec = await session.spec({ isOffline: true });
  const { name } = spec;
  const copies = await findKeyCopies(session.ctx, openFleet(session.ctx, spec));
  const path = await exportKey(name, cipherNameOf(spec), args[0], copies);
  return {
    data: { cluster: name, path },
    text: ({ style, glyphs }) =>
      `${style.green(glyphs.ok)} ${path} decrypts the backups of ${name}: store it away from this host`,
  };
}
