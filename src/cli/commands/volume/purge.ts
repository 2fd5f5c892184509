import { Argument, Option } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { purgeAll, selectKept, type VolumeFilter } from '../../operations/kept-volumes.ts';
import { renderKeptTable, renderPurge } from '../../screens/kept-volumes.ts';

export const command: CommandDefinition = {
  kind: 'KeptVolumePurge',
  description:
    'Deletes the kept data of deleted local volumes for good. It lists the volumes, and asks. It follows no symbolic link, and leaves a volume in which something is mounted. Exits with 12 if it left one, or could not reach every node.',
  examples: [
    ['quorate volume purge shop/data-db-0', 'every deleted volume of this claim'],
    ['quorate volume purge --all -n shop', ''],
    ['quorate volume purge --all --machine worker1 --yes', 'in a script'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('[volumes...]', 'claims or volumes, as shown by quorate volume list')],
  options: [
    new Option('--all', 'all deleted volumes'),
    new Option('-n, --namespace <name>', 'only volumes of this namespace'),
    new Option('--machine <name>', 'only volumes on this machine'),
  ],
};

export async function run(
  session: Session,
  { args: [names], options }: Invocation<VolumeFilter & { readonly all?: true }, [names: string[]]>,
): Promise<Result> {
  if (options.all ? names.length > 0 : names.length === 0)
    throw new QuorateError('USAGE', 'either name volumes or pass --all', { hint: 'run: quorate volume list' });
  const { ctx } = session;
  const spec = await session.spec();
  const fleet = openFleet(ctx, spec);
  const list = await selectKept(ctx, fleet, options, names);
  if (list.volumes.length > 0) {
    session.show((theme) => renderKeptTable(list.volumes, theme));
    await session.confirm(`Delete the data of ${count(list.volumes.length, 'volume')}? No backup contains it.`);
  }
  const settings = { verb: 'volume purge', isMinor: true };
  const report = await changeCluster(ctx, spec, settings, () => purgeAll(ctx, fleet, list));
  const exitCode = report.problems.length === 0 ? 0 : FAMILIES.incomplete;
  return { data: report, text: (theme) => renderPurge(report, theme), exitCode };
}
