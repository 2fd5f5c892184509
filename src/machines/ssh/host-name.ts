// Where an alias leads in the user's SSH configuration.
import { runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/wait.ts';
import { sshConfigFile } from './target.ts';

const DEADLINE_MS = 10_000;

/** Reads the configuration only, and connects to nothing. Empty if ssh fails. */
export async function sshSettingsOf(ctx: Context, alias: string): Promise<{ hostname?: string; user?: string }> {
  const config = sshConfigFile();
  const argv = ['ssh', '-G', ...(config === undefined ? [] : ['-F', config]), '--', alias];
  try {
    const { stdout } = await runCommand(ctx, argv, { timeoutMs: DEADLINE_MS });
    return { hostname: /^hostname (.*)$/m.exec(stdout)?.[1], user: /^user (.*)$/m.exec(stdout)?.[1] };
  } catch {
    throwIfAborted(ctx);
    return {};
  }
}

export async function hostNameOf(ctx: Context, alias: string): Promise<string | undefined> {
  return (await sshSettingsOf(ctx, alias)).hostname;
}
