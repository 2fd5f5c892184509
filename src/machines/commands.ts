// What commands on machines have in common, however a machine is reached.

import { archOfUname } from '../artifacts/platform.ts';
import type { Context } from '../core/context.ts';
import { commandError, describeExit, type ExecOptions, type ExecResult } from '../core/processes/command.ts';
import { scaled, TIME_FACTOR_VARIABLE } from '../core/time/time-factor.ts';
import type { Machine } from './machine.ts';

/** /usr/local comes first, where quorate installs programs. */
const MACHINE_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Starts a command without any environment variable of the operator or the login shell. `terminal` is TERM. */
export function cleanEnvironment({ env, cwd }: Pick<ExecOptions, 'env' | 'cwd'>, terminal?: string): readonly string[] {
  const base = { PATH: MACHINE_PATH, HOME: '/root', USER: 'root', LANG: 'C.UTF-8' };
  // Shell arithmetic supports only integers.
  const factor = scaled(1) === 1 ? {} : { [TIME_FACTOR_VARIABLE]: scaled(1) };
  const environment = { ...base, ...factor, ...(terminal === undefined ? {} : { TERM: terminal }), ...env };
  return [
    ...['env', '-i', ...(cwd === undefined ? [] : ['-C', cwd])],
    ...Object.entries(environment).map(([name, value]) => `${name}=${value}`),
  ];
}

/** With a limit of 0, the timeout(1) of uutils forwards no signals. */
const NO_LIMIT = '3650d';

/** Starts a command in its own process group. timeout(1) forwards SIGTERM, and sends SIGKILL five seconds later. */
export function inProcessGroup(limitSeconds = 0): readonly string[] {
  return ['timeout', '--kill-after=5', String(limitSeconds || NO_LIMIT)];
}

/** uutils adds the error's number, or a hint. */
const NO_SUCH_PROGRAM = /^(env|timeout): .*No such file or directory( \(os error 2\)|\nenv: use .*)?\n$/;

/** Throws COMMAND_NOT_FOUND, and COMMAND_FAILED unless failures are allowed. */
export function requireSuccess(ctx: Context, result: ExecResult, allowFailure = false): ExecResult {
  if (result.exitCode === 0) return result;
  // env(1) or timeout(1) starts the command, and exits with 127 if there is no such program.
  const isMissing = result.exitCode === 127 && NO_SUCH_PROGRAM.test(result.stderr);
  if (isMissing) throw commandError(ctx, 'COMMAND_NOT_FOUND', result, 'no such program');
  if (allowFailure) return result;
  throw commandError(ctx, 'COMMAND_FAILED', result, describeExit(result));
}

/** For steps that have no facts of the machine. */
export async function readArch(ctx: Context, machine: Pick<Machine, 'exec'>): Promise<string> {
  return archOfUname((await machine.exec(ctx, ['uname', '-m'])).stdout.trim());
}
