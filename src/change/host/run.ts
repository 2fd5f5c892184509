// Runs a function of scripts/host-settings.sh.
import { describeExit } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript } from '../../node/script.ts';
import script from '../../node/scripts/host-settings.sh';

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

export function refused(machine: string, what: string, why: string): QuorateError {
  return new QuorateError('HOST_SETTING_REFUSED', `cannot ${what} on ${machine}: ${why}`, { data: { machine } });
}
