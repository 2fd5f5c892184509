import { Option } from 'commander';
import { type BackupKeyReport, setBackupKey } from '../../../../backup/backup-key.ts';
import { readPassphrase } from '../../../../backup/key-files.ts';
import type { Theme } from '../../../../core/terminal/theme.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotKeyCreation',
  description:
    'If no key on this host decrypts the backups, creates a key and adds its public key to the control planes. With a passphrase, every new backup contains the private key, encrypted with that passphrase. Existing backups do not change.',
  examples: [
    ['quorate backup key create', ''],
    ['quorate backup key create --passphrase-file pass.txt', ''],
  ],
  takes: ['cluster', 'act'],
  options: [new Option('--passphrase-file <file>', 'encrypt the key with this passphrase, and add it to every backup')],
};

export async function run(
  session: Session,
  { options: { passphraseFile } }: Invocation<{ readonly passphraseFile?: string }>,
): Promise<Result> {
  const { ctx } = session;
  const spec = await session.spec();
  await session.confirm(`Change who can decrypt new backups of ${spec.name}?`);
  const passphrase = passphraseFile === undefined ? undefined : await readPassphrase(ctx, passphraseFile);
  const report = await setBackupKey(ctx, spec, passphrase === undefined ? {} : { passphrase });
  return { data: report, text: (theme) => render(report, theme) };
}

function render(report: BackupKeyReport, { style, glyphs }: Theme): string {
  const { recipients, identityPath, isLocked, machines, skipped } = report;
  return [
    `${style.green(glyphs.ok)} new backups are encrypted for ${recipients.join(', ')}`,
    `  the private key is in ${identityPath}: keep a copy elsewhere`,
    ...(isLocked ? ['  every new backup contains the key, encrypted with the passphrase'] : []),
    `  updated: ${machines.join(', ')}${skipped.length === 0 ? '' : `; not reached: ${skipped.join(', ')}`}`,
  ].join('\n');
}
