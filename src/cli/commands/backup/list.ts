import { listBackups } from '../../../backup/backups.ts';
import { isUnknownId, shortId } from '../../../backup-archive/owners.ts';
import type { ArchiveList, OwnedArchive } from '../../../backup-archive/store.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { age, bytes } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';
import { problemLines } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotList',
  description:
    'Lists the backups on control planes, in the bucket and on this host, the newest first. A backup with several copies is listed once. CLUSTER tells this cluster from others with its name. It names unreachable locations. Needs no key. Exits with 12 if it finds no backup and could not reach every location.',
  examples: [
    ['quorate backup list', ''],
    ['quorate backup list -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export async function run(session: Session): Promise<Result> {
  const list = await listBackups(session.ctx, await session.spec());
  const isUnknown = list.archives.length === 0 && list.problems.length > 0;
  return { data: list, text: (theme) => render(list, theme), exitCode: isUnknown ? FAMILIES.incomplete : 0 };
}

function render({ clusterId: running, archives, problems }: ArchiveList, theme: Theme): string {
  const whose = ({ clusterId }: OwnedArchive): string => {
    const id = shortId(clusterId);
    if (clusterId === running) return isUnknownId(id) ? 'this' : `${id} (this)`;
    return running === undefined || isUnknownId(id) ? id : `${id} (other)`;
  };
  const nothing = problems.length === 0 ? 'there are no backups' : 'backups cannot be listed:';
  const table = renderTable<OwnedArchive>(
    [
      { header: 'NAME', value: ({ name }) => name },
      { header: 'CLUSTER', value: whose },
      { header: 'AGE', value: ({ label }) => age(Date.now() - Date.parse(label.takenAt)), align: 'right' },
      { header: 'SIZE', value: ({ label }) => bytes(label.sizeBytes), align: 'right' },
      { header: 'REVISION', value: ({ label }) => String(label.revision), align: 'right' },
      { header: 'KUBERNETES', value: ({ label }) => label.kubernetesVersion },
      { header: 'ETCD', value: ({ label }) => label.etcdVersion },
      { header: 'WHERE', value: ({ places }) => places.join(','), shrinks: true },
    ],
    archives,
    theme,
  );
  return [archives.length === 0 ? nothing : table, ...problemLines(problems, theme)].join('\n');
}
