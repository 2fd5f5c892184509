import { Option } from 'commander';
import { type SaveReport, saveBackup } from '../../../backup/save-backup.ts';
import { bytes } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { unscaled } from '../../../core/time-factor.ts';
import { formatDuration } from '../../../core/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotSave',
  description:
    'Starts quorate-backup.service on a healthy control plane and waits for the result. The backup is stored there, and in the bucket if cluster.yaml has one. The cluster keeps serving.',
  examples: [
    ['quorate backup save', ''],
    ['quorate backup save --machine cp2 --to .', 'made by cp2, with a copy here'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--machine <name>', 'the control plane that takes the backup'),
    new Option('--to <dir>', 'also copy the backup to this directory'),
  ],
};

interface SaveFlags {
  readonly machine?: string;
  readonly to?: string;
}

export async function run(session: Session, { options: { machine, to } }: Invocation<SaveFlags>): Promise<Result> {
  const { timeoutMs } = session.options;
  const report = await saveBackup(session.ctx, await session.spec(), {
    machine,
    outputDir: to,
    ...(timeoutMs === undefined ? {} : { deadlineMs: unscaled(timeoutMs) }),
  });
  return { data: report, text: (theme) => render(report, theme) };
}

function render(
  { archive, machine, sizeBytes, path, durationMs }: SaveReport,
  { style, glyphs, waitedMs }: Theme,
): string {
  const copied = path === undefined ? '' : `\n  copied to ${path}`;
  const facts = style.dim(`${bytes(sizeBytes)}, ${formatDuration(waitedMs ?? durationMs)}`);
  return `${style.green(glyphs.ok)} ${archive} on ${machine}  ${facts}${copied}`;
}
