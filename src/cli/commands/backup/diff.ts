import { Option } from 'commander';
import { withBackupApi } from '../../../backup/objects/backup-api.ts';
import { diffObjects, type ObjectDifference } from '../../../backup/objects/diff.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { renderDifferences } from '../../screens/backup-objects.ts';
import { BACKUP_API_OPTIONS, BACKUP_ARGUMENT, type BackupApiFlags, backupApiOptions } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'BackupDiff',
  description:
    'Lists the objects that were deleted, changed or created since a backup, with the names of changed fields but no values. It leaves out status, Events, Leases, and objects that their controller creates again, such as the pods of a Deployment. Exits with 12 if a kind could not be read.',
  examples: [
    ['quorate backup diff', 'since the newest backup'],
    ['quorate backup diff demo-20261121T060000Z-cp1 -n shop', ''],
  ],
  takes: ['cluster'],
  arguments: [BACKUP_ARGUMENT],
  options: [new Option('-n, --namespace <name>', 'only this namespace'), ...BACKUP_API_OPTIONS],
};

const ORDER: readonly ObjectDifference['change'][] = ['deleted', 'changed', 'created'];

export async function run(
  session: Session,
  { args: [wanted], options }: Invocation<BackupApiFlags & { readonly namespace?: string }, [string]>,
): Promise<Result> {
  const { ctx } = session;
  const fleet = openFleet(ctx, await session.spec());
  const live = await connectKube(ctx, fleet);
  const report = await withBackupApi(ctx, fleet, wanted, backupApiOptions(options), async ({ api, archive, meta }) => {
    const { differences, unreadable } = await diffObjects(api, live, options.namespace);
    const place = ({ namespace = '' }: ObjectDifference) => namespace;
    const sorted = differences.toSorted(
      (a, b) => ORDER.indexOf(a.change) - ORDER.indexOf(b.change) || place(a).localeCompare(place(b)),
    );
    return { cluster: fleet.spec.name, archive, takenAt: meta.takenAt, differences: sorted, unreadable };
  });
  const exitCode = report.unreadable.length > 0 ? FAMILIES.incomplete : 0;
  return { data: report, text: (theme) => renderDifferences(report, theme), exitCode };
}
