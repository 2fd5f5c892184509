import { Option } from 'commander';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { SELECTION_OPTIONS, type SelectionFlags, selectArtifacts, showArtifacts } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'ArtifactList',
  description:
    'Lists the binaries and images of a cluster with their versions, sizes, digests, and where each came from. With --machine it lists what is installed there, and compares every digest.',
  examples: [
    ['quorate artifacts list', ''],
    ['quorate artifacts list --machine cp1', 'what is on a machine, and whether it has changed'],
    ['quorate artifacts list --kubernetes-version v1.35.4', 'for another version'],
  ],
  takes: ['cluster'],
  arguments: SELECTION_OPTIONS.arguments,
  options: [...SELECTION_OPTIONS.options, new Option('--machine <machine>', 'what is installed on this machine')],
};

interface ListFlags extends SelectionFlags {
  readonly machine?: string;
}

export async function run(session: Session, call: Invocation<ListFlags, [string[]]>): Promise<Result> {
  const { machine } = call.options;
  if (machine === undefined) return showArtifacts(await selectArtifacts(session, call));
  const { showInventory } = await import('./inventory.ts');
  return await showInventory(session, machine, call.args[0]);
}
