import { Option } from 'commander';
import { CONTINUE_STEP } from '../../backup/restore/resume.ts';
import { BACKUP_SOURCE } from '../../backup/restore/rewind.ts';
import { type RestoreReport, restoreBackup, writeArchivedSpec } from '../../backup/restore.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { formatDuration } from '../../core/time/wait.ts';
import { confirmLoss, LOSS_CONFIRMATION } from '../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { confirmOption } from '../options/global-options.ts';
import { planVolumes } from '../screens/plan-screen.ts';
import { rewindLines } from '../screens/rewind.ts';
import { volumeClause, volumeResults } from '../screens/volumes.ts';
import { ARCHIVE_ARGUMENT, OPEN_BACKUP_OPTIONS, type OpenBackupFlags, openBackupOptions } from './backup/shared.ts';

export const command: CommandDefinition = {
  kind: 'Restore',
  description:
    'Replaces the state of the cluster with a backup. Use it when the cluster is lost, or when its data is damaged. Everything written since the backup is lost. Pods that the backup lacks stop first, and the plan names them. Checks the backup before it changes anything. Machines may be new or have other addresses; those of an adopted cluster may be empty, but keep their names and addresses. Data that is replaced is kept on the machines. To finish an interrupted restore, run it again with the same backup. Asks for the name of the cluster.',
  examples: [
    ['quorate restore latest', 'the newest backup, from a control plane or the bucket'],
    ['quorate restore ./demo-20261121T060000Z-cp1.tar.age --identity key.txt', 'a file on this host'],
    ['quorate restore latest --confirm demo', 'skip the confirmation'],
    ['quorate restore latest --confirm demo,worker2', 'worker2 is unreachable, and you have seen that it is off'],
    ['quorate restore ARCHIVE --write-spec cluster.yaml', 'only write the cluster.yaml of the backup'],
  ],
  takes: ['cluster', 'act'],
  arguments: [ARCHIVE_ARGUMENT],
  options: [
    ...OPEN_BACKUP_OPTIONS,
    confirmOption(LOSS_CONFIRMATION),
    new Option('--write-spec <file>', 'only write the cluster.yaml of the backup to this file'),
  ],
};

interface RestoreFlags extends OpenBackupFlags {
  readonly writeSpec?: string;
}

export async function run(session: Session, { args, options }: Invocation<RestoreFlags, [string]>): Promise<Result> {
  const startedMs = Date.now();
  const { ctx } = session;
  const { writeSpec } = options;
  const spec = await session.spec({ isOffline: writeSpec !== undefined });
  const keys = openBackupOptions(options);
  if (writeSpec !== undefined) {
    const written = await writeArchivedSpec(ctx, spec, args[0], keys, writeSpec);
    const text = `${written.path} is the cluster.yaml from the backup taken at ${written.takenAt}: all settings, without comments, anchors and x- fields`;
    return { data: written, text: ({ style, glyphs }) => `${style.green(glyphs.ok)} ${text}` };
  }
  const report = await restoreBackup(ctx, spec, args[0], {
    keys,
    startedMs,
    bundle: keys.bundle,
    confirm: confirmLoss(session, (plan) =>
      plan.phases[0]?.steps[0]?.id === CONTINUE_STEP
        ? `The restore of ${spec.name} will be finished`
        : `The state of cluster ${spec.name} will be replaced${volumeClause(planVolumes(plan), 'which will')}`,
    ),
  });
  return { data: report, text: (theme) => render(report, theme) };
}

function render(report: RestoreReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const { cluster, endpoint, takenAt, apiReadyMs, durationMs, keys, contentHash, revision, restoredRevision } = report;
  const { notes = ['the replaced data is in /var/lib/etcd/before-restore-* on the members; remove it when you like'] } =
    report;
  return [
    `${style.green(glyphs.ok)} cluster ${cluster} is restored to ${takenAt}: ${endpoint}`,
    ...(report.isContinued
      ? ['  this run has finished an interrupted restore, and has kept the writes since its API started']
      : []),
    `  the API responded after ${formatDuration(apiReadyMs)}; all checks finished after ${formatDuration(durationMs)}`,
    `  ${keys} keys with content hash ${contentHash.slice(0, 16)}${glyphs.ellipsis}, as in the backup`,
    `  revision ${revision} continues at ${restoredRevision}, higher than any revision that clients have seen`,
    ...notes.map((note) => `  ${style.dim(note)}`),
    ...rewindLines(report, BACKUP_SOURCE),
    ...volumeResults(report.volumes, theme),
  ].join('\n');
}
