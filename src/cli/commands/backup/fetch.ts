import { Argument, Option } from 'commander';
import { fetchBackup } from '../../../backup/backups.ts';
import { bytes } from '../../../core/terminal/format.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotFetch',
  description:
    'Copies a backup and its label to this host, from the first location with an intact copy: the control plane that made it, another control plane, or the bucket. The bucket alone is enough, even if all machines are lost.',
  examples: [
    ['quorate backup fetch latest', 'into this directory'],
    ['quorate backup fetch demo-20261121T114500Z-cp1 --to /srv/backups', ''],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [new Argument('<backup>', 'a name from quorate backup list, or latest')],
  options: [new Option('--to <dir>', 'the directory').default('.')],
};

export async function run(
  session: Session,
  { args, options }: Invocation<{ readonly to: string }, [string]>,
): Promise<Result> {
  const report = await fetchBackup(session.ctx, await session.spec({ isOffline: true }), args[0], options.to);
  return {
    data: report,
    text: ({ style, glyphs }) => `${style.green(glyphs.ok)} ${report.path}  ${style.dim(bytes(report.sizeBytes))}`,
  };
}
