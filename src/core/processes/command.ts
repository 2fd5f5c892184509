// Runs commands. Machine drivers turn a command for a machine into a local one (nsenter, ssh) and run it here.
import type { ChildProcess, StdioOptions } from 'node:child_process';
import { closeSync, createWriteStream, openSync } from 'node:fs';
import { type Readable, Transform, type TransformCallback, type Writable } from 'node:stream';
import { finished, pipeline } from 'node:stream/promises';
import type { Context } from '../context.ts';
import { QuorateError } from '../errors.ts';
import { shellJoin } from '../text.ts';
import { scaled } from '../time/time-factor.ts';
import { abortable, abortError, formatDuration } from '../time/wait.ts';
import { type Ended, startChild } from './child.ts';
import { withoutScripts } from './script.ts';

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

export const DEFAULT_TIMEOUT_MS = 60_000;
const MAX_CAPTURE_BYTES = 64 * 1024 * 1024;
/** A Perl or awk program travels as one argument; events only need to show which one it was. */
const MAX_ARGUMENT = 400;

/**
 * Runs argv on this host. Throws COMMAND_NOT_FOUND, COMMAND_TIMED_OUT, ABORTED, and COMMAND_FAILED (unless
 * `allowFailure`), with the redacted ExecResult as data.
 */
export function runCommand(
  ctx: Context,
  argv: readonly string[],
  options: ExecOptions = {},
  label: CommandLabel = { machine: null, argv },
): Promise<ExecResult> {
  return abortable(ctx, (signal) => execute({ ...ctx, signal }, argv, options, label));
}

async function execute(
  ctx: Context,
  argv: readonly string[],
  options: ExecOptions,
  label: CommandLabel,
): Promise<ExecResult> {
  if (ctx.signal.aborted) throw abortError(ctx.signal);
  const timeoutMs = scaled(options.timeoutMs ?? (options.stdio === 'inherit' ? 0 : DEFAULT_TIMEOUT_MS));
  const start = Date.now();
  const files = openFiles(options);
  try {
    const { env, cwd } = options;
    const settings = { env, cwd, timeoutMs, signal: ctx.signal, stdio: stdioOf(options, files) };
    const { child, ended: ending } = startChild([...(ctx.launcher ?? []), ...argv], settings);
    const [ended, output] = await Promise.all([ending, connectStreams(child, options, files)]);
    const { exitCode = -1, signal = null, timedOut } = ended;
    const result: ExecResult = { ...label, exitCode, signal, timedOut, durationMs: Date.now() - start, ...output };
    emitFinished(ctx, result);
    if (ctx.signal.aborted && exitCode !== 0) throw abortError(ctx.signal);
    const problem = problemOf(ended, timeoutMs, options);
    if (problem !== undefined) throw commandError(ctx, problem.code, result, problem.how);
    return result;
  } finally {
    for (const fd of Object.values(files)) closeSync(fd);
  }
}

/** Sends the input, and passes the output on or collects it. */
async function connectStreams(
  child: ChildProcess,
  { stdin, stdio, startMark, connect, onOutput, isEndless }: ExecOptions,
  files: OpenFiles,
): Promise<Pick<ExecResult, 'stdout' | 'stderr'>> {
  if (child.pid === undefined) return { stdout: '', stderr: '' };
  const [stdout, stderr] = [child.stdout, child.stderr].map((stream) => {
    if (stream === null || startMark === undefined) return stream ?? undefined;
    const marked = new AfterMark(startMark);
    return stream.once('close', () => marked.end()).pipe(marked, { end: false });
  });
  const collect = async (stream: Readable | undefined): Promise<string> => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    stream?.on('data', (chunk: Buffer) => {
      onOutput?.(chunk.toString());
      bytes += isEndless ? 0 : chunk.length;
      if (bytes > MAX_CAPTURE_BYTES) child.kill();
      else if (!isEndless) chunks.push(chunk);
    });
    if (stream) await finished(stream).catch(() => {});
    if (bytes > MAX_CAPTURE_BYTES)
      throw new QuorateError('COMMAND_FAILED', `${child.spawnfile} printed more than 64 MiB`);
    return Buffer.concat(chunks).toString();
  };
  const passOn = async (stream: Readable | undefined, target: Writable): Promise<string> => {
    if (stream) await finished(stream.on('data', (chunk) => target.write(chunk))).catch(() => {});
    return '';
  };
  if (stdio === 'inherit') {
    await Promise.all([passOn(stdout, process.stdout), passOn(stderr, process.stderr)]);
    return { stdout: '', stderr: '' };
  }
  if (connect === undefined) child.stdin?.end(stdin);
  else if (child.stdin && stdout) connect({ stdin: child.stdin, stdout });
  const [out, err] = await Promise.all([
    connect ? '' : files.stdout === undefined ? collect(stdout) : save(child, stdout, files.stdout),
    collect(stderr),
  ]);
  return { stdout: out, stderr: err };
}

/** Only output with a mark passes through this process on its way to a file. Throws the error of write(2). */
async function save(child: ChildProcess, stream: Readable | undefined, fd: number): Promise<''> {
  try {
    if (stream) await pipeline(stream, createWriteStream('', { fd, autoClose: false }));
    return '';
  } catch (error) {
    child.stdout?.destroy();
    child.kill();
    throw error;
  }
}

export function emitFinished(
  ctx: Context,
  { machine, argv, exitCode, durationMs, stderr, timedOut }: ExecResult,
): void {
  const shortened = (argument: string) =>
    argument.length <= MAX_ARGUMENT ? argument : `${argument.slice(0, MAX_ARGUMENT)}… (${argument.length} characters)`;
  ctx.emit('command.finished', {
    ...(machine === null ? {} : { machine }),
    argv: withoutScripts(argv).map((argument) => shortened(ctx.redactor.redact(argument))),
    exitCode,
    durationMs,
    ...(timedOut ? { timedOut } : {}),
    ...(exitCode === 0 ? {} : { stderr: ctx.redactor.redact(stderr.slice(-2000)) }),
  });
}

interface CommandProblem {
  readonly code: 'COMMAND_FAILED' | 'COMMAND_TIMED_OUT' | 'COMMAND_NOT_FOUND';
  readonly how: string;
}

function problemOf(ended: Ended, timeoutMs: number, { allowFailure }: ExecOptions): CommandProblem | undefined {
  const { exitCode, signal } = ended;
  if (ended.timedOut) return { code: 'COMMAND_TIMED_OUT', how: timedOutAfter(timeoutMs) };
  if (exitCode === undefined && signal === undefined) {
    if (ended.error?.code === 'ENOENT') return { code: 'COMMAND_NOT_FOUND', how: 'no such program' };
    return { code: 'COMMAND_FAILED', how: `could not be started: ${ended.error?.code}` };
  }
  if (exitCode === 0 || allowFailure) return undefined;
  return { code: 'COMMAND_FAILED', how: describeExit({ exitCode: exitCode ?? -1, signal: signal ?? null }) };
}

export const timedOutAfter = (timeoutMs: number): string => `did not finish within ${formatDuration(timeoutMs)}`;

/** `exited with code 3`, `was terminated by SIGKILL`. */
export function describeExit({ exitCode, signal }: Pick<ExecResult, 'exitCode' | 'signal'>): string {
  return signal === null ? `exited with code ${exitCode}` : `was terminated by ${signal}`;
}

/** Names the machine, the command and how it ended, with the last output. */
export function commandError(
  ctx: Context,
  code: CommandProblem['code'],
  result: ExecResult,
  how: string,
): QuorateError {
  const argv = withoutScripts(result.argv);
  const command = ctx.redactor.redact(shellJoin(argv)).replace(/\s+/g, ' ');
  const shown = command.length <= 160 ? command : `${command.slice(0, 157)}...`;
  const where = result.machine === null ? '' : ` on ${result.machine}`;
  const output = ctx.redactor.redact((result.stderr.trim() || result.stdout.trim()).slice(-800));
  return new QuorateError(code, `${shown}${where} ${how}${output === '' ? '' : `:\n${output}`}`, {
    data: { ...result, argv: argv.map((a) => ctx.redactor.redact(a)), stdout: '', stderr: output },
  });
}

interface OpenFiles {
  readonly stdin?: number;
  readonly stdout?: number;
}

/** Opens the files for stdin and stdout, so that the process uses them directly. Throws the error of open(2). */
function openFiles({ stdin, stdoutFile }: ExecOptions): OpenFiles {
  const isFile = typeof stdin === 'object' && !(stdin instanceof Uint8Array);
  const input = isFile ? { stdin: openSync(stdin.file, 'r') } : undefined;
  return { ...input, ...(stdoutFile === undefined ? {} : { stdout: openSync(stdoutFile, 'w', 0o600) }) };
}

function stdioOf({ stdio, stdin, connect, startMark }: ExecOptions, files: OpenFiles): StdioOptions {
  const isMarked = startMark !== undefined;
  if (stdio === 'inherit') return isMarked ? ['inherit', 'pipe', 'pipe'] : 'inherit';
  const input = files.stdin ?? (connect === undefined && stdin === undefined ? 'ignore' : 'pipe');
  return [input, isMarked ? 'pipe' : (files.stdout ?? 'pipe'), 'pipe'];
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
