// The remote side of a command: runs it as root, and ends it with its connection.
import type { ExecOptions, ExecResult } from '../../core/processes/command.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { renderScript } from '../../node/scripts/script.ts';
import { cleanEnvironment, inProcessGroup } from '../commands.ts';
import superviseScript from './supervise.sh';
import terminalScript from './terminal.sh';

/** ssh's exit code for its own failures (ssh(1)). */
export const SSH_ERROR_EXIT_CODE = 255;
/** Marks the start of the output. Anything before the mark comes from the login shell, such as a greeting. */
export const START_MARK = '\u0001quorate: start\u0001';
/** Reads no startup files, and takes no functions from the environment. */
const PLAIN_BASH: readonly string[] = ['bash', '--norc', '-p', '-c'];
/** Marks 255 as the command's own exit code. */
const OWN_255 = '\u0001quorate: the command itself exited with code 255\u0001\n';
/** Control characters are escaped, because argv is text. */
const escaped = (mark: string) => mark.replaceAll('\u0001', '\\001').replaceAll('\n', '\\n');
const MARKS = { START_MARK: escaped(START_MARK), OWN_CODE_MARK: escaped(OWN_255), SSH_FAILED: SSH_ERROR_EXIT_CODE };
const SUPERVISE_SCRIPT = renderScript(superviseScript, MARKS);
const TERMINAL_SCRIPT = renderScript(terminalScript, MARKS);

/** The machine's own deadline is later than this host's, which normally ends the command. */
const REMOTE_GRACE_S = 10;

interface RemoteOptions extends Pick<ExecOptions, 'env' | 'cwd'> {
  /** root needs no sudo. */
  readonly user: string;
  /** The size of the command's input; all: until the connection ends. */
  readonly inputBytes: number | 'all';
  /** 0: no deadline. */
  readonly timeoutMs: number;
}

/** Runs a command without a terminal. Its process group ends with it. */
export function remoteArgv(argv: readonly string[], options: RemoteOptions): readonly string[] {
  const limit = options.timeoutMs === 0 ? 0 : Math.ceil(scaled(options.timeoutMs) / 1000) + REMOTE_GRACE_S;
  return [
    ...asRoot(options.user),
    ...[...PLAIN_BASH, SUPERVISE_SCRIPT, 'quorate', String(options.inputBytes)],
    ...cleanEnvironment(options),
    ...inProcessGroup(limit),
    ...argv,
  ];
}

/** Runs a command on a terminal, whose hang-up ends it. */
export function terminalArgv(
  argv: readonly string[],
  options: Pick<RemoteOptions, 'user' | 'env' | 'cwd'> & { readonly terminal: string },
): readonly string[] {
  const environment = cleanEnvironment(options, options.terminal);
  return [...asRoot(options.user), ...PLAIN_BASH, TERMINAL_SCRIPT, 'quorate', ...environment, ...argv];
}

/** Prints the mark if the login shell runs commands. */
export const LOGIN_PROBE: readonly string[] = ['printf', '%s', START_MARK];

/** Succeeds if the user may run commands as root. */
export function rootProbeArgv(user: string): readonly string[] {
  return [...asRoot(user), 'bash', '-c', ':'];
}

/** Distinguishes failures of ssh from failures of the command. */
export function classifyExit(result: ExecResult): { readonly result: ExecResult; readonly isLost: boolean } {
  if (result.exitCode !== SSH_ERROR_EXIT_CODE) return { result, isLost: false };
  const isOwn = result.stderr.includes(OWN_255);
  return { result: { ...result, stderr: stripStartMark(result.stderr) }, isLost: !isOwn };
}

export function stripStartMark(text: string): string {
  return text.replace(OWN_255, '');
}

/** -n: never asks for a password. */
function asRoot(user: string): readonly string[] {
  return user === 'root' ? [] : ['sudo', '-n', '--'];
}
