// Runs a function of host-settings.sh.

import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { describeExit } from '../../../core/processes/command.ts';
import type { Machine } from '../../../machines/machine.ts';
import { renderScript } from '../../../node/scripts/script.ts';
import script from './host-settings.sh';

const SCRIPT = renderScript(script);

/** Returns the output. `what`: `write /etc/motd`. Throws HOST_SETTING_REFUSED. */
export async function changeHost(
  ctx: Context,
  remote: Machine,
  what: string,
  args: readonly string[],
): Promise<string> {
  const argv = ['sh', '-c', SCRIPT, 'host-settings', ...args];
  const result = await remote.exec(ctx, argv, { allowFailure: true, timeoutMs: 120_000 });
  if (result.exitCode === 0) return result.stdout;
  throw refused(remote.name, what, result.stderr.trim() || `the script ${describeExit(result)}`);
}

export function refused(machine: string, what: string, why: string, hint?: string): QuorateError {
  return new QuorateError('HOST_SETTING_REFUSED', `cannot ${what} on ${machine}: ${why}`, {
    data: { machine },
    ...(hint && { hint }),
  });
}
