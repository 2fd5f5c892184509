// Runs commands. Machine drivers turn a command for a machine into a local one (nsenter, ssh) and run it here.
import type { ChildProcess } from 'node:child_process';
import { closeSync, createWriteStream, openSync } from 'node:fs';
import { type Readable, Transform, type TransformCallback, type Writable } from 'node:stream';
import { execa } from 'execa';
import type { Context } from './context.ts';
import { QuorateError } from './errors.ts';
import { shellJoin } from './text.ts';
import { scaled } from './time-factor.ts';
import { abortError, formatDuration } from './wait.ts';

export interface ExecOptions {
  /** Standard input; a `{ file }` of this host is streamed. Secrets travel this way, never in argv. */
  readonly stdin?: string | Uint8Array | { readonly file: string };
  /** Default 60 000, times the time factor; 0 is no deadline. The process gets SIGTERM, and SIGKILL 5 s later. */
  readonly timeoutMs?: number;
  /** Returns a non-zero exit code instead of throwing. */
  readonly allowFailure?: boolean;
  /** Added to the environment, never secrets. On this host, undefined removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  /** 'inherit' connects the terminal and captures nothing. */
  readonly stdio?: 'capture' | 'inherit';
  /** Called with each piece of output as it arrives. The result still has the full output. */
  readonly onOutput?: (text: string) => void;
  /** For commands that run until they are stopped: the result has no output. */
  readonly isEndless?: boolean;
  /** Writes standard output to a file on this host instead of the result. */
  readonly stdoutFile?: string;
  /** Drops all output up to this mark, such as the greeting of a login shell. */
  readonly startMark?: string;
  /** Called once the process runs: its standard input and output belong to the caller. */
  readonly connect?: (streams: CommandStreams) => void;
}

export interface CommandStreams {
  readonly stdin: Writable;
  readonly stdout: Readable;
}

export interface ExecResult {
  /** null on this host. */
  readonly machine: string | null;
  readonly argv: readonly string[];
  /** -1 if a signal terminated it. */
  readonly exitCode: number;
  readonly signal: string | null;
  readonly timedOut: boolean;
  readonly durationMs: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** For a command on a machine: the machine's name, and argv as a user would type it there. */
export type CommandLabel = Pick<ExecResult, 'machine' | 'argv'>;

const DEFAULT_TIMEOUT_MS = 60_000;
const MAX_CAPTURE_BYTES = 64 * 1024 * 1024;
/** Scripts travel as one argument; events only need to show which one it was. */
const MAX_ARGUMENT = 400;

/**
 * Runs argv on this host. Throws COMMAND_NOT_FOUND, COMMAND_TIMED_OUT, ABORTED, and COMMAND_FAILED (unless
 * `allowFailure`), with the redacted ExecResult as data.
 */
export async function runCommand(
  ctx: Context,
  argv: readonly string[],
  options: ExecOptions = {},
  label: CommandLabel = { machine: null, argv },
): Promise<ExecResult> {
  if (ctx.signal.aborted) throw abortError(ctx.signal);
  const [program = '', ...args] = [...(ctx.launcher ?? []), ...argv];
  const timeoutMs = scaled(options.timeoutMs ?? (options.stdio === 'inherit' ? 0 : DEFAULT_TIMEOUT_MS));
  const start = Date.now();
  const isKept = options.isEndless !== true && options.stdio !== 'inherit';
  const goesElsewhere = options.connect !== undefined || options.stdoutFile !== undefined;
  const files = openFiles(options);
  const child = execa(program, args, {
    reject: false,
    stripFinalNewline: false,
    timeout: timeoutMs,
    forceKillAfterDelay: 5_000,
    cancelSignal: ctx.signal,
    maxBuffer: MAX_CAPTURE_BYTES,
    buffer: { stdout: isKept && !goesElsewhere, stderr: isKept },
    env: options.env ?? {},
    ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
    ...(options.startMark === undefined ? stdioOf(options, files) : markedStdio(options, files, options.startMark)),
  });
  connectStreams(child, options);
  const ended: Ended = await child.finally(() => {
    for (const fd of Object.values(files)) closeSync(fd);
  });
  const result: ExecResult = {
    ...label,
    exitCode: ended.exitCode ?? -1,
    signal: ended.signal ?? null,
    timedOut: ended.timedOut,
    durationMs: Date.now() - start,
    stdout: typeof ended.stdout === 'string' ? ended.stdout : '',
    stderr: typeof ended.stderr === 'string' ? ended.stderr : '',
  };
  emitFinished(ctx, result);
  if (ended.isCanceled) throw abortError(ctx.signal);
  const problem = problemOf(ended, timeoutMs, options);
  if (problem !== undefined) throw commandError(ctx, problem.code, result, problem.how);
  return result;
}

/** execa's result. A process that could not start has neither exit code nor signal. */
interface Ended {
  readonly exitCode?: number;
  readonly signal?: string;
  readonly timedOut: boolean;
  readonly isCanceled: boolean;
  readonly stdout?: unknown;
  readonly stderr?: unknown;
  /** The errno of open(2) or execve(2): ENOENT, EACCES, … */
  readonly code?: string;
  readonly shortMessage?: string;
}

function connectStreams(child: Pick<ChildProcess, 'stdin' | 'stdout' | 'stderr'>, options: ExecOptions): void {
  const { stdin, stdout, stderr } = child;
  const { onOutput, connect } = options;
  if (onOutput !== undefined) {
    for (const stream of [stdout, stderr]) stream?.on('data', (chunk: Buffer) => onOutput(chunk.toString()));
  }
  if (stdin !== null && stdout !== null) connect?.({ stdin, stdout });
}

function emitFinished(ctx: Context, { machine, argv, exitCode, durationMs, stderr, timedOut }: ExecResult): void {
  const shortened = (argument: string) =>
    argument.length <= MAX_ARGUMENT ? argument : `${argument.slice(0, MAX_ARGUMENT)}… (${argument.length} characters)`;
  ctx.emit('command.finished', {
    ...(machine === null ? {} : { machine }),
    argv: argv.map((argument) => shortened(ctx.redactor.redact(argument))),
    exitCode,
    durationMs,
    ...(timedOut ? { timedOut } : {}),
    ...(exitCode === 0 ? {} : { stderr: ctx.redactor.redact(stderr.slice(-2000)) }),
  });
}

interface Problem {
  readonly code: 'COMMAND_FAILED' | 'COMMAND_TIMED_OUT' | 'COMMAND_NOT_FOUND';
  readonly how: string;
}

function problemOf(ended: Ended, timeoutMs: number, { allowFailure }: ExecOptions): Problem | undefined {
  const { exitCode, signal } = ended;
  if (ended.timedOut) return { code: 'COMMAND_TIMED_OUT', how: `did not finish within ${formatDuration(timeoutMs)}` };
  if (exitCode === undefined && signal === undefined) {
    if (ended.code === 'ENOENT') return { code: 'COMMAND_NOT_FOUND', how: 'no such program' };
    return { code: 'COMMAND_FAILED', how: ended.shortMessage ?? 'could not be started' };
  }
  if (exitCode === 0 || allowFailure) return undefined;
  return { code: 'COMMAND_FAILED', how: describeExit({ exitCode: exitCode ?? -1, signal: signal ?? null }) };
}

/** `exited with code 3`, `was terminated by SIGKILL`. */
export function describeExit({ exitCode, signal }: Pick<ExecResult, 'exitCode' | 'signal'>): string {
  return signal === null ? `exited with code ${exitCode}` : `was terminated by ${signal}`;
}

/** Names the machine, the command and how it ended, with the last output. */
export function commandError(ctx: Context, code: Problem['code'], result: ExecResult, how: string): QuorateError {
  const command = ctx.redactor.redact(shellJoin(result.argv)).replace(/\s+/g, ' ');
  const shown = command.length <= 160 ? command : `${command.slice(0, 157)}...`;
  const where = result.machine === null ? '' : ` on ${result.machine}`;
  const output = ctx.redactor.redact((result.stderr.trim() || result.stdout.trim()).slice(-800));
  return new QuorateError(code, `${shown}${where} ${how}${output === '' ? '' : `:\n${output}`}`, {
    data: { ...result, argv: result.argv.map((a) => ctx.redactor.redact(a)), stdout: '', stderr: output },
  });
}

/** Opens the files for stdin and stdout, so that the process uses them directly. Throws the error of open(2). */
function openFiles({ stdin, stdoutFile }: ExecOptions): { readonly stdin?: number; readonly stdout?: number } {
  const isFile = typeof stdin === 'object' && !(stdin instanceof Uint8Array);
  const input = isFile ? { stdin: openSync(stdin.file, 'r') } : undefined;
  return { ...input, ...(stdoutFile === undefined ? {} : { stdout: openSync(stdoutFile, 'w', 0o600) }) };
}

function stdioOf(options: ExecOptions, files: ReturnType<typeof openFiles>): Record<string, unknown> {
  if (options.stdio === 'inherit') return { stdio: 'inherit' };
  if (options.connect !== undefined) return { stdin: 'pipe' };
  const { stdin } = options;
  if (typeof stdin === 'string' || stdin instanceof Uint8Array) return { input: stdin, ...files };
  return { stdin: 'ignore', ...files };
}

/** Like stdioOf, and drops the output before the mark. */
function markedStdio(options: ExecOptions, files: ReturnType<typeof openFiles>, mark: string): Record<string, unknown> {
  const { stdio, stdout, ...input } = stdioOf(options, files);
  const filter = () => ({ transform: new AfterMark(mark) });
  if (stdio === 'inherit') {
    return { stdin: 'inherit', stdout: [filter(), 'inherit'], stderr: [filter(), 'inherit'] };
  }
  const target = typeof stdout === 'number' ? [createWriteStream('', { fd: stdout, autoClose: false })] : [];
  return { ...input, stdout: [filter(), ...target], stderr: filter() };
}

/** Output without a mark is passed on after this many bytes. */
const MAX_HELD_BYTES = 1024 * 1024;

/** Drops output up to and including a mark. Without the mark, passes everything on: it may explain the failure. */
class AfterMark extends Transform {
  readonly #mark: Buffer;
  #held: Buffer | undefined = Buffer.alloc(0);

  constructor(mark: string) {
    super();
    this.#mark = Buffer.from(mark);
  }

  override _transform(chunk: Buffer, _encoding: BufferEncoding, done: TransformCallback): void {
    const passed = this.#pass(chunk);
    // An empty chunk would look like output.
    if (passed.length === 0) done();
    else done(null, passed);
  }

  override _flush(done: TransformCallback): void {
    if (this.#held === undefined || this.#held.length === 0) done();
    else done(null, this.#held);
  }

  #pass(chunk: Buffer): Buffer {
    if (this.#held === undefined) return chunk;
    const seen = Buffer.concat([this.#held, chunk]);
    const at = seen.indexOf(this.#mark);
    if (at < 0 && seen.length <= MAX_HELD_BYTES) {
      this.#held = seen;
      return Buffer.alloc(0);
    }
    this.#held = undefined;
    return at < 0 ? seen : seen.subarray(at + this.#mark.length);
  }
}
