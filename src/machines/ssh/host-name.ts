// Where an alias leads in the user's SSH configuration.
import { runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/wait.ts';
import { sshConfigFile } from './target.ts';

const DEADLINE_MS = 10_000;

/** Reads the configuration only, and connects to nothing. Undefined if ssh fails. */
export async function hostNameOf(ctx: Context, alias: string): Promise<string | undefined> {
  const config = sshConfigFile();
  const argv = ['ssh', '-G', ...(config === undefined ? [] : ['-F', config]), '--', alias];
  try {
    return /^hostname (.*)$/m.exec((await runCommand(ctx, argv, { timeoutMs: DEADLINE_MS })).stdout)?.[1];
  } catch {
    throwIfAborted(ctx);
    return undefined;
  }
}
