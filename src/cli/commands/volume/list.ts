import { Option } from 'commander';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { selectKept, type VolumeFilter } from '../../operations/kept-volumes.ts';
import { renderKeptList } from '../../screens/kept-volumes.ts';

export const command: CommandDefinition = {
  kind: 'KeptVolumeList',
  description:
    'Lists deleted local volumes whose data is still on a node, oldest first, and the copies of unfinished moves. Data goes before it expires if its disk is short of space. It works without the API, and exits with 12 if it could not reach every node.',
  examples: [
    ['quorate volume list', ''],
    ['quorate volume list -n shop -o json', 'with the directories that hold the data'],
  ],
  takes: ['cluster'],
  options: [
    new Option('-n, --namespace <name>', 'only volumes of this namespace'),
    new Option('--machine <name>', 'only volumes on this machine'),
  ],
};

export async function run({ ctx, spec }: Session, { options }: Invocation<VolumeFilter>): Promise<Result> {
  const list = await selectKept(ctx, openFleet(ctx, await spec()), options);
  const exitCode = list.problems.length === 0 ? 0 : FAMILIES.incomplete;
  return { data: list, text: (theme) => renderKeptList(list, theme), exitCode };
}
