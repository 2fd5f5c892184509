import type { Context } from '../../core/context.ts';
import { runCommand } from '../../core/processes/command.ts';

const TIMEOUT_MS = 10 * 60_000;

/** Unpacks a tar.gz, or the named entries of it. Throws the errors of runCommand. */
export async function unpack(
  ctx: Context,
  archive: string,
  directory: string,
  entries: readonly string[] = [],
): Promise<void> {
  // As root, tar would give the files to the user ID that packed them.
  const flags = ['--no-same-owner', '--no-same-permissions'];
  // etcd's archive for macOS is a zip. The system's tar reads it, and a GNU tar on the PATH does not.
  const tar = process.platform === 'darwin' ? '/usr/bin/tar' : 'tar';
  await runCommand(ctx, [tar, '-xzf', archive, ...flags, '-C', directory, ...entries], { timeoutMs: TIMEOUT_MS });
}
