import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';

/** Process ids separated by spaces, or an empty string. Names are cut at 15 characters (proc(5), comm). */
export async function findPids(ctx: Context, host: Machine, program: string): Promise<string> {
  const { stdout, stderr, exitCode } = await host.exec(ctx, ['pgrep', '-x', program.slice(0, 15)], {
    allowFailure: true,
  });
  // Exit code 1 means that none matches.
  if (exitCode > 1)
    throw new QuorateError('COMMAND_FAILED', `${host.name}: pgrep exited with ${exitCode}: ${stderr.trim()}`);
  return stdout.trim().split('\n').join(' ');
}

export async function isRunning(ctx: Context, host: Machine, program: string): Promise<boolean> {
  return (await findPids(ctx, host, program)) !== '';
}
