// The user's SSH configuration, as ssh itself evaluates it: with Include, Match and defaults.
import type { Context } from '../../core/context.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { DEFAULTS } from '../../spec/defaults.ts';
import { configArgv } from './client.ts';
import { unreachableError } from './failures.ts';
import { runSsh } from './run.ts';
import type { SshSettings, SshTarget } from './target.ts';

/** Connects to nothing. Throws MACHINE_UNREACHABLE if ssh rejects the configuration. */
export async function readSettings(ctx: Context, target: SshTarget): Promise<SshSettings> {
  const { exitCode, stdout, stderr } = await runSsh(ctx, target, configArgv(target));
  if (exitCode !== 0) throw unreachableError(target, firstLine(stderr));
  return Object.fromEntries([...stdout.matchAll(/^(\S+) (.*)$/gm)].map(([, name, value]) => [name, value]));
}

/** Where an alias leads. Undefined if ssh fails. */
export async function hostNameOf(ctx: Context, alias: string): Promise<string | undefined> {
  try {
    return (await readSettings(ctx, { machine: alias, host: alias, port: DEFAULTS.sshPort })).hostname;
  } catch {
    throwIfAborted(ctx);
    return undefined;
  }
}
