import { verifyArtifacts } from '../../../artifacts/list.ts';
import type { Call, CommandDefinition, Result, Session } from '../../command.ts';
import { SELECTION, type SelectionFlags, select, show } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'ArtifactList',
  description:
    'Reads every cached file and compares it with its recorded checksum. Names the files that have changed; the next pull replaces them.',
  examples: [['quorate artifacts verify', '']],
  takes: ['cluster'],
  ...SELECTION,
};

export async function run(session: Session, call: Call<SelectionFlags, [string[]]>): Promise<Result> {
  const selection = await select(session, call);
  await verifyArtifacts(session.ctx, selection.artifacts);
  return show(selection);
}
