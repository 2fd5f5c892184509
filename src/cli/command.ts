// The structure of a command, and how it runs. commands/index.ts explains how to write one.

import { type Argument, Command, type Option } from 'commander';
import type { ErrorCode } from '../core/error-codes.ts';
import { hasCode, toQuorateError } from '../core/errors.ts';
import { workDir } from '../core/files/paths.ts';
import { removeStaleScratchDirs } from '../core/files/scratch.ts';
import type { Theme } from '../core/terminal/theme.ts';
import { withTimeFactor } from '../core/time/time-factor.ts';
import { isTimeout } from '../core/time/timeout-error.ts';
import { abortError } from '../core/time/wait.ts';
import { reportError, warningEvents } from './error-report.ts';
import type { Io } from './io.ts';
import { resumingArguments, withConfirmHint } from './options/command-line.ts';
import {
  addGlobalOptions,
  CONFIRM_FLAG,
  type GlobalOptions,
  globalOptionsOf,
  type OptionSet,
} from './options/global-options.ts';
import { leftUndoneLines } from './screens/left-undone.ts';
import { type OpenSession, openSession, type Session } from './session.ts';
import { withStallCause } from './waits/stalled-waits.ts';
import { withTimeoutHint } from './waits/timeout-hint.ts';

export type { Session } from './session.ts';

/** `apiVersion` of every JSON document that quorate writes. */
export const API_VERSION = 'quorate/v1alpha1';

/** A line to type and what it does. */
export type Example = readonly [line: string, does: string];

/** A command's help text, arguments and options. */
export interface CommandDefinition {
  /** `kind` of the document that `-o json` prints. */
  readonly kind: string;
  /** What it does, when to use it, what it changes. */
  readonly description: string;
  readonly examples: readonly Example[];
  readonly arguments?: readonly Argument[];
  readonly options?: readonly Option[];
  /** Shared options in addition to the global ones. */
  readonly takes?: readonly OptionSet[];
  /** Hands the terminal, and Ctrl-C, to another program. */
  readonly isInteractive?: boolean | ((options: never) => boolean);
  /**
   * A wait that makes no progress shows what `quorate diagnose` finds. Default: if it takes `act`. Off where the
   * command stops machines on purpose, or does not wait for the cluster.
   */
  readonly diagnosesWaits?: boolean;
  /** Every word after the command belongs to the program that it calls. `options` are then for help and completion. */
  readonly isPassThrough?: boolean;
  /** Passes on every word from the second argument, or from `--`. */
  readonly passesOptionsOn?: boolean;
}

/** The parsed command line. */
export interface Invocation<O = object, A extends readonly unknown[] = []> {
  readonly args: A;
  readonly options: O;
}

export interface Result {
  /** For `-o json`, beside apiVersion and kind. */
  readonly data: object;
  /** The human-readable output. */
  readonly text: (theme: Theme) => string;
  /** A verdict such as unhealthy is a result with an exit code, not an error. */
  readonly exitCode?: number;
}

/** A module below commands/. */
export interface CommandModule {
  readonly command: CommandDefinition;
  /** Returns what to print; or the exit code of a program that had the terminal. */
  readonly run: (session: Session, call: Invocation<never, never>) => Promise<Result | number>;
}

/** A command as it appears in command lists. */
export interface CommandEntry {
  readonly name: string;
  readonly summary: string;
  readonly alias?: string;
  /** Runs when its group is called without a subcommand. */
  readonly isDefault?: boolean;
  readonly load: () => Promise<CommandModule>;
  /** Subcommands of a command that also runs by itself. */
  readonly commands?: readonly CommandNode[];
}

/** A group of subcommands. */
export interface CommandGroup {
  readonly name: string;
  readonly summary: string;
  readonly description: string;
  readonly examples: readonly Example[];
  readonly commands: readonly CommandNode[];
}

export type CommandNode = CommandEntry | CommandGroup;

/** The streams that commands use, and the exit code of the one that ran. */
export interface CommandRuntime {
  readonly io: Io;
  /** The command line without the program name. */
  readonly argv?: readonly string[];
  exitCode: number;
}

/**
 * The commander command of an entry or group. Modules are loaded only for the commands that `words` name, or all of
 * them for `all`; the others have a name and a summary.
 */
export async function makeCommand(
  frame: CommandRuntime,
  node: CommandNode,
  words: readonly string[] | 'all',
): Promise<Command> {
  const isNamed =
    words === 'all' || words.includes(node.name) || ('alias' in node && words.includes(node.alias ?? node.name));
  const command = new Command(node.name).summary(node.summary).description(node.summary).enablePositionalOptions();
  if (!('load' in node)) addHelp(addGlobalOptions(command, []), node);
  else if (isNamed) fill(command, frame, await node.load());
  for (const child of node.commands ?? []) {
    const isDefault = 'isDefault' in child && child.isDefault === true;
    const named = isNamed ? (isDefault ? 'all' : words) : [];
    command.addCommand(await makeCommand(frame, child, named), { isDefault });
  }
  return 'alias' in node && node.alias !== undefined ? command.alias(node.alias) : command;
}

function fill(command: Command, frame: CommandRuntime, module: CommandModule): Command {
  const definition = module.command;
  if (definition.isPassThrough) command.allowUnknownOption().passThroughOptions();
  else addGlobalOptions(command, definition.takes ?? []);
  if (definition.passesOptionsOn) passOnAfterOptions(command);
  for (const argument of definition.arguments ?? []) command.addArgument(argument);
  for (const option of definition.options ?? []) command.addOption(option);
  // Keep the arguments in order: the order can matter to the other program.
  if (definition.isPassThrough && definition.options !== undefined)
    command.parseOptions = (words) => ({ operands: [], unknown: [...words] });
  return addHelp(command, definition).action((...parameters: unknown[]) =>
    withTimeFactor(globalOptionsOf(command, frame.io).timeFactor, () => runModule(frame, module, parameters)),
  );
}

/** Commander stops at the first argument. No program name starts with a hyphen, so options after it are ours. */
function passOnAfterOptions(command: Command): void {
  const parse = command.passThroughOptions().parseOptions.bind(command);
  command.parseOptions = (words) => {
    const parsed = parse(words);
    const [first = '', ...rest] = parsed.operands;
    if (rest[0] === '--' || !rest[0]?.startsWith('-')) return parsed;
    const { operands, unknown } = parse(rest);
    return { operands: [first, ...operands], unknown };
  };
}

function addHelp(command: Command, help: Pick<CommandDefinition, 'description' | 'examples'>): Command {
  return command.description(help.description).addHelpText('after', `\n${examplesText(help.examples)}`);
}

export function examplesText(examples: readonly Example[]): string {
  const width = Math.max(...examples.map(([line]) => line.length));
  return ['Examples:', ...examples.map(([line, does]) => `  ${line.padEnd(width)}  ${does}`.trimEnd())].join('\n');
}

/** `parameters`: the arguments that commander passes to an action. */
async function runModule(
  frame: CommandRuntime,
  { command, run }: CommandModule,
  parameters: readonly unknown[],
): Promise<void> {
  const { argv = [] } = frame;
  const called = parameters.at(-1) as Command;
  const options = globalOptionsOf(called, frame.io);
  const call = { args: parameters.slice(0, -2), options: called.opts() };
  const { isInteractive = false } = command;
  const handsOver = typeof isInteractive === 'function' ? isInteractive(call.options as never) : isInteractive;
  const opened = openSession(frame.io, options, handsOver, command.diagnosesWaits ?? command.takes?.includes('act'));
  const { session, close, logFile, warnings, warnOfTimeouts, waitedMs } = opened;
  try {
    // A killed command may have left a decrypted backup.
    await removeStaleScratchDirs(workDir()).catch(() => {});
    const result = await run({ ...session, ctx: { ...session.ctx, args: resumingArguments(argv) } }, call as never);
    warnOfTimeouts(argv);
    await close();
    frame.exitCode = typeof result === 'number' ? result : (result.exitCode ?? 0);
    const theme = { ...session.theme, waitedMs: waitedMs() };
    if (typeof result === 'object') writeResult({ ...session, theme }, options, command.kind, result, opened);
  } catch (error) {
    // An error that lists unreachable machines does not know that they were only slow.
    if (!isTimeout(error)) warnOfTimeouts(argv);
    await close();
    // After --timeout or Ctrl-C, machines that were cut off look slow.
    const { signal } = session.ctx;
    const confirming = command.options?.some(({ long }) => long === CONFIRM_FLAG) ? argv : undefined;
    const failure = withConfirmHint(toQuorateError(error), confirming, frame.io.env);
    const hinted = signal.aborted ? causeOf(error, signal) : withTimeoutHint(failure, argv, frame.io.env);
    const explained = withStallCause(hinted, session.stalls.latest());
    frame.exitCode = reportError(frame.io, explained, { ...options, logFile: logFile(), warnings: warnings() });
  }
}

/** How callers report a request or a read that was cancelled. */
const CANCELLED: readonly ErrorCode[] = [
  ...(['MACHINE_UNREACHABLE', 'API_UNREACHABLE', 'ETCD_UNAVAILABLE', 'USAGE', 'SPEC_NOT_FOUND'] as const),
  ...(['CREDENTIALS_UNREADABLE', 'KUBECONFIG_INVALID', 'RECORDING_UNREADABLE', 'TERRAFORM_UNREADABLE'] as const),
];

/** The reason why the command was aborted, rather than the errors of its cancelled requests. */
function causeOf(error: unknown, signal: AbortSignal): unknown {
  return hasCode(error, ...CANCELLED) ? abortError(signal) : error;
}

function writeResult(
  { io, theme }: Session,
  options: GlobalOptions,
  kind: string,
  { data, text }: Result,
  { warnings, leftUndone }: OpenSession,
): void {
  const left = leftUndone();
  if (options.output === 'json') {
    const events = { ...warningEvents(warnings()), ...(left.length > 0 && { leftUndone: left }) };
    io.stdout.write(`${JSON.stringify({ apiVersion: API_VERSION, kind, ...events, ...data }, null, 2)}\n`);
    return;
  }
  const lines = text(theme);
  if (lines !== '') io.stdout.write(lines.endsWith('\n') ? lines : `${lines}\n`);
  for (const line of leftUndoneLines(left, theme)) io.stdout.write(`${line}\n`);
}
