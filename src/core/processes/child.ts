// A child process with a deadline, which does not outlive this process. execa takes too long to load and to start one.
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';

/** A process that could not start has neither exit code nor signal. */
export interface Ended {
  readonly exitCode?: number;
  readonly signal?: string;
  readonly timedOut: boolean;
  readonly error?: NodeJS.ErrnoException;
}

export interface ChildOptions extends Pick<SpawnOptions, 'cwd' | 'stdio'> {
  /** Added to the environment; undefined removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** 0: no deadline. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

const KILL_AFTER_MS = 5_000;
/** Long enough for a remote command to get its own SIGKILL. */
const ABANDON_AFTER_MS = 2 * KILL_AFTER_MS;
const children = new Set<ChildProcess>();

function endChildren(): void {
  for (const child of children) child.kill();
}

/** Without another listener, the signal ends this process as it would have. */
function onSignal(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) > 1) return;
  endChildren();
  process.off(signal, onSignal).kill(process.pid, signal);
}

function watchExit(method: 'on' | 'off'): void {
  process[method]('exit', endChildren);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process[method](signal, onSignal);
}

/** A process that waits for a hung disk survives SIGKILL, and ssh's ControlMaster keeps the pipes of a killed ssh. */
function abandon(child: ChildProcess): Pick<Ended, 'exitCode' | 'signal'> {
  for (const stream of child.stdio) stream?.destroy();
  child.unref();
  return child.exitCode === null ? { signal: child.signalCode ?? 'SIGKILL' } : { exitCode: child.exitCode };
}

/**
 * At the deadline or an abort, the process gets SIGTERM, and SIGKILL 5 s later. `ended` waits for its output too, but
 * for at most 10 s after the SIGTERM.
 */
export function startChild(
  [program = '', ...args]: readonly string[],
  { env, timeoutMs, signal, ...options }: ChildOptions,
): { readonly child: ChildProcess; readonly ended: Promise<Ended> } {
  const child = spawn(program, args, { ...options, env: { ...process.env, ...env } });
  if (children.size === 0) watchExit('on');
  children.add(child);
  // A process may exit without reading its input.
  child.stdin?.on('error', () => {});
  const timers: NodeJS.Timeout[] = [];
  let timedOut = false;
  const { promise: ended, resolve: end } = Promise.withResolvers<Ended>();
  const stop = () => {
    child.kill();
    timers.push(setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS));
    timers.push(setTimeout(() => end({ ...abandon(child), timedOut }), ABANDON_AFTER_MS));
  };
  const expire = () => {
    timedOut = true;
    stop();
  };
  if (timeoutMs > 0) timers.push(setTimeout(expire, timeoutMs));
  signal.addEventListener('abort', stop);
  child.on('error', (error) => child.pid === undefined && end({ timedOut, error }));
  child.once('close', (code, by) => end({ exitCode: code ?? undefined, signal: by ?? undefined, timedOut }));
  const forget = (): void => {
    for (const timer of timers) clearTimeout(timer);
    signal.removeEventListener('abort', stop);
    children.delete(child);
    if (children.size === 0) watchExit('off');
  };
  return { child, ended: ended.finally(forget) };
}
