import { Option } from 'commander';
import { type BackupKeyReport, setBackupKey } from '../../../../backup/backup-key.ts';
import { readPassphrase } from '../../../../backup/key-files.ts';
import type { Theme } from '../../../../core/terminal/theme.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotKeyCreation',
  description:
    'Makes sure that this host has a key of the backups: the copy from the control planes, or else a new key. With a passphrase, every new backup contains the private key, encrypted with that passphrase. With a passphrase or your own recipients, the unencrypted copy moves from the control planes to this host. Existing backups do not change.',
  examples: [
    ['quorate backup key create', ''],
    ['quorate backup key create --passphrase-file pass.txt', ''],
    ['quorate backup key create --rotate', 'after a copy of the key was stolen'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--passphrase-file <file>', 'encrypt the key with this passphrase, and add it to every backup'),
    new Option('--rotate', 'encrypt new backups only for a new key; earlier keys are kept'),
  ],
};

export async function run(
  session: Session,
  { options: { passphraseFile, rotate } }: Invocation<{ readonly passphraseFile?: string; readonly rotate?: boolean }>,
): Promise<Result> {
  const { ctx } = session;
  const spec = await session.spec();
  await session.confirm(`Change who can decrypt new backups of ${spec.name}?`);
  const passphrase = passphraseFile === undefined ? undefined : await readPassphrase(ctx, passphraseFile);
  const report = await setBackupKey(ctx, spec, { passphrase, rotate });
  return { data: report, text: (theme) => render(report, theme) };
}

function render(report: BackupKeyReport, { style, glyphs }: Theme): string {
  const { recipients, identityPath, isLocked, machines, skipped } = report;
  return [
    `${style.green(glyphs.ok)} new backups are encrypted for ${recipients.join(', ')}`,
    `  the private key is in ${identityPath}; to keep a copy elsewhere, run: quorate backup key export FILE`,
    ...(isLocked ? ['  every new backup contains the key, encrypted with the passphrase'] : []),
    `  updated: ${machines.join(', ')}${skipped.length === 0 ? '' : `; not reached: ${skipped.join(', ')}`}`,
  ].join('\n');
}
