// Runs a function of host-settings.sh.

import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { describeExit } from '../../../core/processes/command.ts';
import type { Machine } from '../../../machines/machine.ts';
import { runScript } from '../../../node/scripts/script.ts';
import script from './host-settings.sh';

/** Returns the output. `what`: `write /etc/motd`. Throws HOST_SETTING_REFUSED. */
export async function changeHost(
  ctx: Context,
  remote: Machine,
  what: string,
  args: readonly string[],
): Promise<string> {
  const result = await runScript(ctx, remote, script, args, { allowFailure: true, timeoutMs: 120_000 });
  if (result.exitCode === 0) return result.stdout;
  throw refused(remote.name, what, result.stderr.trim() || `the script ${describeExit(result)}`);
}

export function refused(machine: string, what: string, why: string, hint?: string): QuorateError {
  return new QuorateError('HOST_SETTING_REFUSED', `cannot ${what} on ${machine}: ${why}`, {
    data: { machine },
    ...(hint && { hint }),
  });
}
