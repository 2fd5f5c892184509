import { Argument } from 'commander';
import { withBackupApi } from '../../../backup/objects/backup-api.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { QuorateError } from '../../../core/errors.ts';
import { shellQuote } from '../../../core/text.ts';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';
import { runKubectl } from '../../operations/kubectl.ts';
import { ARCHIVE_ARGUMENT, BACKUP_API_OPTIONS, type BackupApiFlags, backupApiOptions } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'BackupKubectl',
  description:
    "Runs kubectl against a temporary API server on a backup, and exits with its exit code. It can only read, and reaches nothing of the cluster, so logs and exec do not work. The cluster may be down, or another one than the backup's.",
  examples: [
    ['quorate backup kubectl latest -- get pods -A', ''],
    ['quorate backup kubectl latest -- -n shop get configmap settings -o yaml', ''],
    ['quorate backup kubectl ./demo.tar.age --identity key.txt -- get nodes', 'a file on this host'],
  ],
  takes: ['cluster'],
  arguments: [ARCHIVE_ARGUMENT, new Argument('[arguments...]', 'the arguments of kubectl, after --')],
  options: BACKUP_API_OPTIONS,
};

export async function run(
  session: Session,
  { args: [wanted, words], options }: Invocation<BackupApiFlags, [string, string[]]>,
): Promise<number> {
  if (words.length === 0)
    throw new QuorateError('USAGE', 'kubectl has no arguments', {
      hint: `write it as: quorate backup kubectl ${shellQuote(wanted)} -- get namespaces`,
    });
  const { ctx } = session;
  const spec = await session.spec({ isOffline: true });
  const settings = {
    ...backupApiOptions(options),
    isOfAnyCluster: true,
    hidesApiServices: words.includes('api-resources'),
  };
  return withBackupApi(ctx, openFleet(ctx, spec), wanted, settings, ({ readerKubeconfig }) =>
    runKubectl(ctx, spec, readerKubeconfig, words, { isCached: false }),
  );
}
