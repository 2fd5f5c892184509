import { confirmKeyCopy } from '../../../../backup-archive/keys.ts';
import { cipherNameOf } from '../../../../spec/settings/backup-ciphers.ts';
import type { CommandDefinition, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotKeyConfirmation',
  description:
    'For a key that you copied by other means, such as a backup of this host. quorate up and status then stop reminding you.',
  examples: [['quorate backup key confirm', '']],
  takes: ['cluster'],
};

export async function run(session: Session): Promise<Result> {
  const spec = await session.spec();
  const { name } = spec;
  await confirmKeyCopy(name, cipherNameOf(spec));
  return {
    data: { cluster: name },
    text: ({ style, glyphs }) => `${style.green(glyphs.ok)} recorded: a copy of the key of ${name} is kept elsewhere`,
  };
}
