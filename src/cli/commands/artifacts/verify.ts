import { verifyArtifacts } from '../../../artifacts/list.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { SELECTION_OPTIONS, type SelectionFlags, selectArtifacts, showArtifacts } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'ArtifactList',
  description:
    'Reads every cached file and compares it with its recorded checksum. Names the files that have changed; the next pull replaces them.',
  examples: [['quorate artifacts verify', '']],
  takes: ['cluster'],
  ...SELECTION_OPTIONS,
};

export async function run(session: Session, call: Invocation<SelectionFlags, [string[]]>): Promise<Result> {
  const selection = await selectArtifacts(session, call);
  await verifyArtifacts(session.ctx, selection.artifacts);
  return showArtifacts(selection);
}
