// A machine that is reached over SSH.
import { type ExecOptions, type ExecResult, runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { requireSuccess } from '../commands.ts';
import type { Machine } from '../machine.ts';
import { type Exec, machineFromExec } from '../remote-files.ts';
import type { Connection } from './connection.ts';
import { sudoRefusedError, unreachableError } from './failures.ts';
import { inputBytes, StdinPipe } from './lifeline.ts';
import {
  classifyExit,
  remoteArgv,
  rootProbeArgv,
  SSH_ERROR_EXIT_CODE,
  START_MARK,
  stripStartMark,
  terminalArgv,
} from './remote-command.ts';

/** The remote side also needs the default timeout (core/command.ts). */
const DEFAULT_TIMEOUT_MS = 60_000;
/** sudo refuses with 1 (sudo(8)); a shell reports a missing sudo with 127. */
const SUDO_CODES: readonly number[] = [1, 127];

type End = ReturnType<typeof classifyExit>;

/** Connects when it is used. */
export function sshMachine(machine: MachineSpec, connection: Connection): Machine {
  const exec: Exec = (ctx, argv, options = {}) =>
    connection.session(ctx, async () => {
      const run = options.stdio === 'inherit' ? runOnTerminal : options.connect ? runConnected : runCaptured;
      const { result, isLost } = await run(ctx, connection, argv, options);
      if (isLost) {
        connection.markLost();
        throw unreachableError(connection.target, `the connection was lost while ${argv[0]} was running`);
      }
      connection.markAnswered();
      if (result.exitCode !== 0) await refuseWithoutRoot(ctx, connection, result, options);
      return requireSuccess(ctx, result, options.allowFailure);
    });
  return machineFromExec(exec, { ...machine, isDistant: true });
}

async function runCaptured(
  ctx: Context,
  connection: Connection,
  argv: readonly string[],
  { stdin = '', timeoutMs = DEFAULT_TIMEOUT_MS, onOutput, env, cwd, isEndless, stdoutFile }: ExecOptions,
): Promise<End> {
  const { user, machine } = connection.target;
  const bytes = inputBytes(stdin);
  const remote = remoteArgv(argv, { user, timeoutMs, inputBytes: bytes, env, cwd });
  const lifeline = await StdinPipe.open(ctx, connection.directory);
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
    const running = runCommand(ctx, connection.argv(remote), local, { machine, argv });
    lifeline.feed(stdin, bytes);
    return classifyExit(await running);
  } finally {
    lifeline.close();
  }
}

/** Needs no lifeline: the caller holds ssh's standard input, whose end also ends the command. */
async function runConnected(
  ctx: Context,
  connection: Connection,
  argv: readonly string[],
  { timeoutMs = DEFAULT_TIMEOUT_MS, connect, env, cwd }: ExecOptions,
): Promise<End> {
  const { user, machine } = connection.target;
  const remote = remoteArgv(argv, { user, timeoutMs, inputBytes: 'all', env, cwd });
  const local: ExecOptions = {
    timeoutMs,
    allowFailure: true,
    startMark: START_MARK,
    env: { LC_ALL: 'C' },
    connect,
  };
  return classifyExit(await runCommand(ctx, connection.argv(remote), local, { machine, argv }));
}

async function runOnTerminal(
  ctx: Context,
  connection: Connection,
  argv: readonly string[],
  { timeoutMs, env, cwd }: ExecOptions,
): Promise<End> {
  const { user, machine } = connection.target;
  const remote = terminalArgv(argv, { user, terminal: process.env.TERM ?? 'dumb', env, cwd });
  const local: ExecOptions = { stdio: 'inherit', startMark: START_MARK, allowFailure: true, timeoutMs };
  const result = await runCommand(ctx, connection.argv(remote, true), local, { machine, argv });
  // No output was captured. If the connection is still open, 255 is the command's exit code.
  return { result, isLost: result.exitCode === SSH_ERROR_EXIT_CODE && !(await connection.isOpen(ctx)) };
}

/** Throws SUDO_REFUSED if sudo may have caused the failure and also refuses a harmless command. */
async function refuseWithoutRoot(
  ctx: Context,
  connection: Connection,
  { exitCode: code, stderr: said }: ExecResult,
  { stdio }: ExecOptions,
): Promise<void> {
  const { target } = connection;
  const isSuspect = SUDO_CODES.includes(code) && (stdio === 'inherit' || /^.*sudo: /m.test(said));
  if (target.user === 'root' || !isSuspect) return;
  const quiet = { ...ctx, emit: () => {} };
  const { exitCode, stderr } = await runCommand(quiet, connection.argv(rootProbeArgv(target.user)), {
    allowFailure: true,
  });
  if (SUDO_CODES.includes(exitCode)) throw sudoRefusedError(target, stderr);
}
