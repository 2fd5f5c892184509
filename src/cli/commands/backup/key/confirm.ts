import { findKeyCopies } from '../../../../backup-archive/key-copies.ts';
import { confirmKeyCopy } from '../../../../backup-archive/keys.ts';
import { openFleet } from '../../../../change/open/open-fleet.ts';
import { cipherNameOf } from '../../../../spec/settings/backup-ciphers.ts';
import type { CommandDefinition, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotKeyConfirmation',
  description:
    'For a key that you copied by other means, such as a backup of this host. quorate backup status then stops reminding you on this host.',
  examples: [['quorate backup key confirm', '']],
  takes: ['cluster'],
};

export async function run(session: Session): Promise<Result> {
  const spec = await session.spec({ isOffline: true });
  const { name } = spec;
  await confirmKeyCopy(name, cipherNameOf(spec), await findKeyCopies(session.ctx, openFleet(session.ctx, spec)));
  return {
    data: { cluster: name },
    text: ({ style, glyphs }) => `${style.green(glyphs.ok)} recorded: a copy of the key of ${name} is kept elsewhere`,
  };
}
