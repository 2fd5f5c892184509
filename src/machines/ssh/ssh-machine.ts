// A machine that is reached over SSH.
import { dirname } from 'node:path';
import type { Context } from '../../core/context.ts';
import { DEFAULT_TIMEOUT_MS, type ExecOptions, type ExecResult, runCommand } from '../../core/processes/command.ts';
import { withoutScripts } from '../../core/processes/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { requireSuccess } from '../commands.ts';
import type { Machine } from '../machine.ts';
import { type Exec, machineFromExec, syncDisksVia } from '../remote-files.ts';
import { sshArgv } from './client.ts';
import type { Connection } from './connection.ts';
import { unreachableError } from './failures.ts';
import { inputBytes, StdinPipe } from './lifeline.ts';
import { control, requireRoot } from './login.ts';
import {
  classifyExit,
  remoteArgv,
  SSH_ERROR_EXIT_CODE,
  START_MARK,
  stripStartMark,
  terminalArgv,
} from './remote-command.ts';
import type { Login } from './target.ts';

/** sudo refuses with 1 (sudo(8)); a shell reports a missing sudo with 127. */
const SUDO_CODES: readonly number[] = [1, 127];

type End = ReturnType<typeof classifyExit>;

/** Connects when it is used. */
export function sshMachine(machine: MachineSpec, connection: Connection): Machine {
  const exec: Exec = (ctx, argv, options = {}) =>
    connection.session(ctx, async (login) => {
      const run = options.stdio === 'inherit' ? runOnTerminal : options.connect ? runConnected : runCaptured;
      const { result, isLost } = await run(ctx, login, argv, options);
      if (isLost) {
        connection.markLost();
        throw unreachableError(login.target, `the connection was lost while ${withoutScripts(argv)[0]} was running`);
      }
      connection.markAnswered();
      if (maySudoHaveFailed(result, options)) await requireRoot(ctx, login);
      return requireSuccess(ctx, result, options.allowFailure);
    });
  const remote = machineFromExec(exec, { ...machine, isDistant: true });
  return { ...remote, syncDisks: (ctx) => syncDisksVia(remote.exec, ctx) };
}

async function runCaptured(
  ctx: Context,
  login: Login,
  argv: readonly string[],
  { stdin = '', timeoutMs = DEFAULT_TIMEOUT_MS, onOutput, env, cwd, isEndless, stdoutFile }: ExecOptions,
): Promise<End> {
  const { user, target } = login;
  const bytes = inputBytes(stdin);
  const remote = remoteArgv(argv, { user, timeoutMs, inputBytes: bytes, env, cwd });
  const lifeline = await StdinPipe.open(ctx, dirname(login.socket));
  const local: ExecOptions = {
    stdin: { file: lifeline.path },
    timeoutMs,
    allowFailure: true,
    startMark: START_MARK,
    env: { LC_ALL: 'C' },
    onOutput: onOutput && ((text) => onOutput(stripStartMark(text))),
    isEndless,
    stdoutFile,
  };
  try {
    const running = runCommand(ctx, sshArgv(login, { sharing: 'no' }, remote), local, {
      machine: target.machine,
      argv,
    });
    lifeline.feed(stdin, bytes);
    return classifyExit(await running);
  } finally {
    lifeline.close();
  }
}

/** Needs no lifeline: the caller holds ssh's standard input, whose end also ends the command. */
async function runConnected(
  ctx: Context,
  login: Login,
  argv: readonly string[],
  { timeoutMs = DEFAULT_TIMEOUT_MS, connect, env, cwd }: ExecOptions,
): Promise<End> {
  const { user, target } = login;
  const remote = remoteArgv(argv, { user, timeoutMs, inputBytes: 'all', env, cwd });
  const local: ExecOptions = {
    timeoutMs,
    allowFailure: true,
    startMark: START_MARK,
    env: { LC_ALL: 'C' },
    connect,
  };
  return classifyExit(
    await runCommand(ctx, sshArgv(login, { sharing: 'no' }, remote), local, { machine: target.machine, argv }),
  );
}

async function runOnTerminal(
  ctx: Context,
  login: Login,
  argv: readonly string[],
  { timeoutMs, env, cwd }: ExecOptions,
): Promise<End> {
  const { user, target } = login;
  const remote = terminalArgv(argv, { user, terminal: process.env.TERM ?? 'dumb', env, cwd });
  const local: ExecOptions = { stdio: 'inherit', startMark: START_MARK, allowFailure: true, timeoutMs };
  const result = await runCommand(ctx, sshArgv(login, { sharing: 'no', terminal: true }, remote), local, {
    machine: target.machine,
    argv,
  });
  // No output was captured. If the connection is still open, 255 is the command's exit code.
  return { result, isLost: result.exitCode === SSH_ERROR_EXIT_CODE && !(await control(ctx, login, 'check')) };
}

function maySudoHaveFailed({ exitCode, stderr }: ExecResult, { stdio }: ExecOptions): boolean {
  return SUDO_CODES.includes(exitCode) && (stdio === 'inherit' || /sudo(-rs)?: /.test(stderr));
}
