import { Option } from 'commander';
import { type SaveReport, saveBackup } from '../../../backup/save-backup.ts';
import { copiesDirectory } from '../../../backup-archive/on-this-host.ts';
import { THIS_HOST } from '../../../backup-archive/store.ts';
import { bytes } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { unscaled } from '../../../core/time/time-factor.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotSave',
  description:
    'Starts quorate-backup.service on a healthy control plane and waits for the result. The backup is stored there, and in the bucket if cluster.yaml has one. It is copied to a second control plane, or to this host if none can take it; the last line says if no copy could be made. The cluster keeps serving.',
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
  { cluster, archive, places, sizeBytes, path, durationMs }: SaveReport,
  { style, glyphs, waitedMs }: Theme,
): string {
  const copied = path === undefined ? '' : `\n  copied to ${path}`;
  const facts = style.dim(`${bytes(sizeBytes)}, ${formatDuration(waitedMs ?? durationMs)}`);
  const sign = places.length > 1 ? style.green(glyphs.ok) : style.yellow(glyphs.warning);
  const named = places.map((place) => (place === THIS_HOST ? `this host (${copiesDirectory(cluster)})` : place));
  return `${sign} ${archive} on ${named.join(' and ')}  ${facts}${copied}`;
}
