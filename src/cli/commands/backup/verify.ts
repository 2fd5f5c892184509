import { Option } from 'commander';
import { type Verification, type VerifyReport, verifyBackups } from '../../../backup/backups.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import {
  BACKUP_ARGUMENT,
  OPEN_BACKUP_OPTIONS,
  type OpenBackupFlags,
  openBackupOptions,
  problemLines,
  refuseWithoutEtcdutl,
} from './shared.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotVerify',
  description:
    'Decrypts a backup and checks its encryption, label, files, cluster, etcd version and the snapshot itself. Exits with 0 if it is intact, 10 if it is damaged, and 3 without a key or etcdutl, or for another cluster or version. With --all it exits with 12 if a location or a copy cannot be read. To prove that it can restore the cluster, use rehearse.',
  examples: [
    ['quorate backup verify', 'the newest backup'],
    ['quorate backup verify --all', 'every reachable backup of this cluster'],
    ['quorate backup verify ./demo-20261121T114500Z-cp1.tar.age --identity key.txt', ''],
  ],
  takes: ['cluster'],
  arguments: [BACKUP_ARGUMENT],
  options: [new Option('--all', 'every backup, one after the other'), ...OPEN_BACKUP_OPTIONS],
};

type VerifyFlags = OpenBackupFlags & { readonly all?: boolean };

export async function run(session: Session, { args, options }: Invocation<VerifyFlags, [string]>): Promise<Result> {
  const wanted = options.all === true ? undefined : args[0];
  const report = await verifyBackups(
    session.ctx,
    await session.spec({ isOffline: true }),
    wanted,
    openBackupOptions(options),
  );
  const exitCode = exitCodeOf(report);
  return { data: { ...report, ok: exitCode === 0 }, text: (theme) => render(report, theme), exitCode };
}

/** Damage takes precedence over backups that could not be checked. Throws HOST_TOOL_MISSING. */
export function exitCodeOf({ archives, problems }: VerifyReport): number {
  const errors = archives.flatMap(({ error }) => error ?? []);
  if (errors.some(isDamage)) return FAMILIES.artifact;
  for (const error of errors) refuseWithoutEtcdutl(error);
  if (errors[0] !== undefined) return FAMILIES[errors[0].family as keyof typeof FAMILIES];
  return problems.length > 0 ? FAMILIES.incomplete : 0;
}

const isDamage = (error: Verification['error']) => error?.code === 'ARCHIVE_DAMAGED';

function render({ archives, problems }: VerifyReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const line = ({ name, ok, meta, error, durationMs }: Verification) =>
    ok
      ? `${style.green(glyphs.ok)} ${name} is intact  ${style.dim(`revision ${meta?.revision}, ${formatDuration(durationMs)}`)}`
      : `${style.red(glyphs.failed)} ${name}${isDamage(error) ? '' : ' was not checked'}: ${error?.message}  ${style.dim(error?.code ?? '')}`;
  return [...archives.map(line), ...problemLines(problems, theme)].join('\n');
}
