// What commands about backups share.

import { Argument, Option } from 'commander';
import type { OpenBackupOptions } from '../../../backup/open-backup.ts';
import type { StoreProblem } from '../../../backup-archive/store.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { ErrorData } from '../../../core/events.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleFromFlags } from '../../bundle/options.ts';

const WHICH = 'a name from quorate backup list, a file on this host, or latest';

/** `[backup]`, or `<archive>` where it must be named. */
export const BACKUP_ARGUMENT = new Argument('[backup]', WHICH).default('latest');
export const ARCHIVE_ARGUMENT = new Argument('<archive>', WHICH);

/** Reading a backup needs keys, and binaries of the backup's versions. */
export const OPEN_BACKUP_OPTIONS = [
  new Option(
    '--identity <file>',
    'private key that decrypts backups (default: the key on this host or on a control plane)',
  ),
  new Option(
    '--passphrase-file <file>',
    "passphrase for the --identity key, or else for the key in the backup's label",
  ),
  ...BUNDLE_OPTIONS,
];

export interface OpenBackupFlags extends BundleFlags {
  readonly identity?: string;
  readonly passphraseFile?: string;
}

export function openBackupOptions({ identity, passphraseFile, ...flags }: OpenBackupFlags): OpenBackupOptions {
  return {
    identityFile: identity,
    passphraseFile,
    ...bundleFromFlags(flags),
  };
}

/** For commands that start an API server on a backup. */
export const BACKUP_API_OPTIONS = [
  ...OPEN_BACKUP_OPTIONS,
  new Option(
    '--on <machine>',
    'run etcd and the API server on this control plane (default: this host, if it is Linux)',
  ),
];

export interface BackupApiFlags extends OpenBackupFlags {
  readonly on?: string;
}

export function backupApiOptions(flags: BackupApiFlags): OpenBackupOptions & Pick<BackupApiFlags, 'on'> {
  return { ...openBackupOptions(flags), on: flags.on };
}

export function problemLines(problems: readonly StoreProblem[], { style, glyphs }: Theme): readonly string[] {
  return problems.flatMap(({ place, problem, hint }) => [
    `${style.yellow(glyphs.warning)} ${place}: ${problem}`,
    ...(hint === undefined ? [] : [`  ${hint}`]),
  ]);
}

/** Exit code 10 means a damaged backup, so an unavailable binary must not use that code. */
export function refuseWithoutEtcdutl({ code, family, message, hint }: ErrorData): void {
  if (family !== 'artifact' || code === 'ARCHIVE_DAMAGED') return;
  const text = `the backup was not checked: etcdutl is unavailable\n${message}`;
  throw new QuorateError('HOST_TOOL_MISSING', text, { hint });
}
