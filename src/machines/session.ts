// One command on a machine that runs all short commands of a look at the cluster. Each command of its own would cost a
// process on this host, and over SSH several round trips and sudo.
import { constants } from 'node:os';
import type { Duplex } from 'node:stream';
import type { Context } from '../core/context.ts';
import { hasCode } from '../core/errors.ts';
import {
  commandError,
  DEFAULT_TIMEOUT_MS,
  type ExecOptions,
  type ExecResult,
  emitFinished,
  timedOutAfter,
} from '../core/processes/command.ts';
import { isSharing, sharedValue } from '../core/sharing.ts';
import { scaled } from '../core/time/time-factor.ts';
import { abortError, throwIfAborted } from '../core/time/wait.ts';
import { cleanEnvironment, requireSuccess } from './commands.ts';
import type { Machine } from './machine.ts';
import sessionScript from './session.pl';

/** What every pipe holds (pipe(7)). */
const MAX_INPUT_BYTES = 4096;
const PLAIN_OPTIONS: readonly string[] = ['stdin', 'timeoutMs', 'allowFailure', 'env', 'cwd'];

type Output = Pick<ExecResult, 'exitCode' | 'signal' | 'stdout' | 'stderr'>;

interface Running {
  readonly out: Buffer[];
  readonly err: Buffer[];
  /** Without output, the session has ended first. */
  end(output?: Output): void;
}

class Session {
  readonly #stream: Duplex;
  readonly #running = new Map<number, Running>();
  #unread: Buffer = Buffer.alloc(0);
  #lastId = 0;
  hasStarted = false;
  failure: unknown;

  constructor(stream: Duplex) {
    this.#stream = stream;
    stream.on('data', (chunk: Buffer) => this.#read(chunk));
    stream.on('error', (error) => {
      this.failure = error;
    });
    stream.on('close', () => {
      for (const running of this.#running.values()) running.end();
    });
  }

  get isClosed(): boolean {
    return this.#stream.destroyed;
  }

  /** Returns the function that ends the command. */
  start(argv: readonly string[], input: string, end: Running['end']): () => void {
    const id = ++this.#lastId;
    const words = argv.map((word) => `${word}\0`).join('');
    if (this.isClosed) end();
    else this.#running.set(id, { out: [], err: [], end });
    this.#send(`${id} ${Buffer.byteLength(words)} ${Buffer.byteLength(input)}\n${words}${input}`);
    return () => this.#running.delete(id) && this.#send(`${id} 0 0\n`);
  }

  #send(text: string): void {
    if (!this.isClosed) this.#stream.write(text);
  }

  #read(chunk: Buffer): void {
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    for (let end = this.#unread.indexOf(10); end >= 0; end = this.#unread.indexOf(10)) {
      const [id, kind, number] = this.#unread.toString('latin1', 0, end).split(' ');
      const isOutput = kind === 'out' || kind === 'err';
      const next = end + 1 + (isOutput ? Number(number) : 0);
      if (this.#unread.length < next) return;
      const running = this.#running.get(Number(id));
      this.hasStarted ||= kind === 'ready';
      if (isOutput) running?.[kind].push(this.#unread.subarray(end + 1, next));
      else if (kind === 'exit' && this.#running.delete(Number(id))) running?.end(outputOf(running, Number(number)));
      this.#unread = this.#unread.subarray(next);
    }
  }
}

/** `status`: of wait(2). */
function outputOf({ out, err }: Running, status: number): Output {
  const signal = Object.entries(constants.signals).find(([, number]) => number === (status & 127))?.[0] ?? null;
  const [stdout, stderr] = [Buffer.concat(out).toString(), Buffer.concat(err).toString()];
  return { exitCode: signal === null ? status >> 8 : -1, signal, stdout, stderr };
}

function fitsSession(options: ExecOptions): boolean {
  const { stdin = '' } = options;
  const isPlain = Object.entries(options).every(([name, value]) => value === undefined || PLAIN_OPTIONS.includes(name));
  return isPlain && options.timeoutMs !== 0 && typeof stdin === 'string' && Buffer.byteLength(stdin) <= MAX_INPUT_BYTES;
}

/** A session keeps one of the few ssh processes (ssh/driver.ts), and others must remain for tunnels and uploads. */
const MAX_SESSIONS = 16;
const withSession = new Set<string>();

/** While sharing, commands go through a session. They run by themselves if the machine has none, or lacks perl. */
export function throughSession(machine: Pick<Machine, 'name' | 'address' | 'exec' | 'open'>): Machine['exec'] {
  const key = `session ${machine.name} ${machine.address}`;
  const open = async (ctx: Context): Promise<Session | undefined> => {
    if (withSession.has(key) || withSession.size >= MAX_SESSIONS) return undefined;
    withSession.add(key);
    const release = () => withSession.delete(key);
    try {
      return new Session((await machine.open(ctx, ['perl', '-e', sessionScript])).once('close', release));
    } catch (error) {
      release();
      throw error;
    }
  };
  const isLost = (session?: Session) => session?.isClosed === true && (session.hasStarted || isUnreachable(session));
  return async (ctx, argv, options = {}) => {
    const startMs = Date.now();
    const session = isSharing(ctx) && fitsSession(options) ? await sharedValue(ctx, key, open, isLost) : undefined;
    if (session === undefined) return machine.exec(ctx, argv, options);
    const timeoutMs = scaled(options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    const output = await runIn(ctx, session, [...cleanEnvironment(options), ...argv], options, timeoutMs);
    throwIfAborted(ctx);
    if (output === undefined && isUnreachable(session)) throw session.failure;
    if (output === undefined) return machine.exec(ctx, argv, options);
    const result = { machine: machine.name, argv, ...output, durationMs: Date.now() - startMs };
    emitFinished(ctx, result);
    if (result.timedOut) throw commandError(ctx, 'COMMAND_TIMED_OUT', result, timedOutAfter(timeoutMs));
    return requireSuccess(ctx, result, options.allowFailure);
  };
}

const isUnreachable = ({ failure }: Session): boolean => hasCode(failure, 'MACHINE_UNREACHABLE');

/** Undefined if the session ends first. Throws ABORTED. */
function runIn(
  { signal }: Context,
  session: Session,
  argv: readonly string[],
  { stdin = '' }: ExecOptions,
  timeoutMs: number,
): Promise<(Output & Pick<ExecResult, 'timedOut'>) | undefined> {
  if (signal.aborted) throw abortError(signal);
  return new Promise((resolve) => {
    let stop = () => {};
    const end = (output: Output | undefined, timedOut = false) => {
      stop();
      clearTimeout(timer);
      signal.removeEventListener('abort', abort);
      resolve(output && { ...output, timedOut });
    };
    const abort = () => end(undefined);
    const timer = setTimeout(end, timeoutMs, { exitCode: -1, signal: 'SIGTERM', stdout: '', stderr: '' }, true);
    signal.addEventListener('abort', abort);
    stop = session.start(argv, String(stdin), end);
  });
}
