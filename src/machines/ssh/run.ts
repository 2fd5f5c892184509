// Runs ssh for quorate's own purposes, such as a login.

import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { hostInstall } from '../../core/package-hints.ts';
import { type ExecResult, runCommand } from '../../core/processes/command.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { CONNECT_TIMEOUT_S } from './client.ts';
import { unreachableError } from './failures.ts';
import type { SshTarget } from './target.ts';

/** Also for `ssh -G`, because a `Match exec` of the configuration can wait for the network. */
const DEADLINE_MS = (3 * CONNECT_TIMEOUT_S + 5) * 1000;

/** Emits no event, and returns any exit code. Throws HOST_TOOL_MISSING, MACHINE_UNREACHABLE and ABORTED. */
export async function runSsh(ctx: Context, target: SshTarget, argv: readonly string[]): Promise<ExecResult> {
  try {
    const quiet = { ...ctx, emit: () => {} };
    return await runCommand(quiet, argv, { allowFailure: true, timeoutMs: DEADLINE_MS, env: { LC_ALL: 'C' } });
  } catch (cause) {
    if (hasCode(cause, 'COMMAND_TIMED_OUT'))
      throw unreachableError(target, `no login within ${scaled(DEADLINE_MS) / 1000} s`, {
        beforeAuthentication: true,
        timedOut: true,
      });
    if (!hasCode(cause, 'COMMAND_NOT_FOUND')) throw cause;
    throw new QuorateError('HOST_TOOL_MISSING', 'ssh is not installed on this host', {
      hint: `install it with: ${hostInstall(['openssh-client'])}`,
      cause,
    });
  }
}
