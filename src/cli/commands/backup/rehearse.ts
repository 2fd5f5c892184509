import { type RehearsalReport, rehearseBackup } from '../../../backup/rehearse.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { age, bytes } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { renderConditions } from '../../screens/conditions.ts';
import { BACKUP_API_OPTIONS, BACKUP_ARGUMENT, type BackupApiFlags, backupApiOptions } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotRehearsal',
  description:
    "Restores a backup into a temporary etcd and API server that listen on loopback: on this host, or from macOS on a control plane. Compares keys, revisions and etcd's own hash with those of the cluster, reads objects and Secrets through the API, and cleans up. Shows how long a restore takes and how old the data would be, and records the result for quorate status. It never asks, so a timer can run it. Exits with 8 if a check fails, and with 3 if this host lacks disk space or memory for it. The cluster is not touched. Needs about 1 GB of memory and three times the snapshot's size in disk space.",
  examples: [
    ['quorate backup rehearse', 'the newest backup'],
    ['quorate backup rehearse --on cp2', 'on a control plane'],
    ['quorate backup rehearse ./demo-20261121T114500Z-cp1.tar.age --identity key.txt', ''],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [BACKUP_ARGUMENT],
  options: BACKUP_API_OPTIONS,
};

export async function run(session: Session, { args, options }: Invocation<BackupApiFlags, [string]>): Promise<Result> {
  const report = await rehearseBackup(
    session.ctx,
    await session.spec({ isOffline: true }),
    args[0],
    backupApiOptions(options),
  );
  const exitCode = report.outcome === 'ok' ? 0 : FAMILIES['drill-failed'];
  return { data: report, text: (theme) => render(report, theme), exitCode };
}

function render(report: RehearsalReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const { archive, outcome, conditions, restoreMs, recoveryPointMs, snapshotBytes, recordedOn } = report;
  const passed =
    restoreMs === undefined
      ? style.yellow(`${glyphs.warning} ${archive} passed the checks that could run; its Secrets were not read`)
      : style.green(`${glyphs.ok} ${archive} can restore the cluster`);
  const verdict = outcome === 'ok' ? passed : style.red(`${glyphs.failed} ${archive} cannot restore the cluster`);
  const time =
    restoreMs === undefined ? 'no API server responded' : `the API server responded after ${formatDuration(restoreMs)}`;
  return [
    renderConditions(conditions, theme),
    '',
    verdict,
    `  recovery time   ${time} (snapshot of ${bytes(snapshotBytes)})`,
    `  recovery point  ${age(recoveryPointMs)} before the rehearsal began`,
    ...(report.ranOn === undefined ? [] : [`  ran on          ${report.ranOn}`]),
    `  recorded on     ${recordedOn.join(', ') || 'no control plane'}`,
  ].join('\n');
}
