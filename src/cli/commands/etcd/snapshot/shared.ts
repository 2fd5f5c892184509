// What commands about backups share.

import { Argument, Option } from 'commander';
import type { OpenBackupOptions } from '../../../../backup/open-backup.ts';
import type { StoreProblem } from '../../../../backup-archive/store.ts';
import { QuorateError } from '../../../../core/errors.ts';
import type { ErrorData } from '../../../../core/events.ts';
import type { Theme } from '../../../../core/terminal/theme.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleOf } from '../../../bundle/options.ts';

const WHICH = 'a name from quorate etcd snapshot list, a file on this host, or latest';

/** `[backup]`, or `<archive>` where it must be named. */
export const BACKUP = new Argument('[backup]', WHICH).default('latest');
export const ARCHIVE = new Argument('<archive>', WHICH);

/** A backup is opened with keys, and with programs of its versions. */
export const OPEN_OPTIONS = [
  new Option('--identity <file>', 'private key that opens backups (default: the one on this host)'),
  new Option('--passphrase-file <file>', 'passphrase of a locked identity: that of --identity, else the one in labels'),
  ...BUNDLE_OPTIONS,
];

export interface OpenFlags extends BundleFlags {
  readonly identity?: string;
  readonly passphraseFile?: string;
}

export function openOptions({ identity, passphraseFile, ...flags }: OpenFlags): OpenBackupOptions {
  return {
    identityFile: identity,
    passphraseFile,
    ...bundleOf(flags),
  };
}

export function problemLines(problems: readonly StoreProblem[], { style, glyphs }: Theme): readonly string[] {
  return problems.flatMap(({ place, problem, hint }) => [
    `${style.yellow(glyphs.warning)} ${place}: ${problem}`,
    ...(hint === undefined ? [] : [`  ${hint}`]),
  ]);
}

/** Exit code 10 says that a backup is damaged, so a binary that cannot be obtained must not have it. */
export function refuseWithoutEtcdutl({ code, family, message, hint }: ErrorData): void {
  if (family !== 'artifact' || code === 'ARCHIVE_DAMAGED') return;
  const text = `the backup was not checked: etcdutl, which reads it, is unavailable\n${message}`;
  throw new QuorateError('HOST_TOOL_MISSING', text, { hint });
}
