import { type BackupStatus, backupStatus } from '../../../backup/backups.ts';
import { errorData } from '../../../core/errors.ts';
import { age, bytes, count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { uncopiedKeyLines } from '../../screens/uncopied-key.ts';
import {
  BACKUP_ARGUMENT,
  OPEN_BACKUP_OPTIONS,
  type OpenBackupFlags,
  openBackupOptions,
  refuseWithoutEtcdutl,
} from './shared.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotStatus',
  description:
    'Shows when and where a backup was made, its versions, revision and number of objects, where it is stored, and who can decrypt it. Needs a key only for a file without its label.',
  examples: [
    ['quorate backup status', 'the newest backup'],
    ['quorate backup status demo-20261121T114500Z-cp1', ''],
  ],
  takes: ['cluster'],
  arguments: [BACKUP_ARGUMENT],
  options: OPEN_BACKUP_OPTIONS,
};

export async function run(session: Session, { args, options }: Invocation<OpenBackupFlags, [string]>): Promise<Result> {
  const status = await backupStatus(
    session.ctx,
    await session.spec({ isOffline: true }),
    args[0],
    openBackupOptions(options),
  ).catch((error: unknown) => {
    refuseWithoutEtcdutl(errorData(error));
    throw error;
  });
  return { data: status, text: (theme) => render(status, theme) };
}

function render({ name, places, facts, backupKey }: BackupStatus, theme: Theme): string {
  const objects = Object.entries(facts.objects).sort(([, a], [, b]) => b - a);
  const lines: [string, string][] = [
    ['Cluster', `${facts.cluster}  Kubernetes ${facts.kubernetesVersion}, etcd ${facts.etcdVersion}`],
    ['Cluster ID', facts.clusterId ?? 'not in its label'],
    ['Taken', `${facts.takenAt} on ${facts.machine}, ${age(Date.now() - Date.parse(facts.takenAt))} ago`],
    ['Revision', `${facts.revision}, ${count(facts.keys, 'key')} without a lease`],
    ['Snapshot', bytes(facts.snapshotBytes)],
    ['Content', facts.contentHash],
    ['Objects', objects.map(([resource, number]) => `${number} ${resource}`).join(', ') || 'none'],
    ['Where', places.join(', ')],
  ];
  if ('sha256' in facts) {
    const openers = [...facts.recipients, ...(facts.lockedIdentity === undefined ? [] : ['its passphrase'])];
    lines.push(['Archive', `${bytes(facts.sizeBytes)}, SHA-256 ${facts.sha256}`], ['Opens with', openers.join(', ')]);
  }
  return [
    theme.style.bold(name),
    ...lines.map(([word, text]) => `${word.padEnd(11)}${text}`),
    ...(backupKey === undefined ? [] : ['', ...uncopiedKeyLines(backupKey, theme)]),
  ].join('\n');
}
