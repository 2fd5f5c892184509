// Runs the probes in a process of their own, so that quorate's other work does not delay them. A thread is not enough:
// while one thread starts a command, all others wait for the memory map.

import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { ErrorData } from '../../core/events.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { formatDuration, sleep } from '../../core/time/wait.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { HistoryRecord, SeriesInfo } from '../history/history.ts';
import type { FileRecorder, Recorder, RecordOrigin } from '../history/recorder.ts';
import { PROBES_ARGUMENT } from './argument.ts';
import type { PreparedProbes, ProbeOptions, RunningProbes } from './probes.ts';

/** Requests to the probe process, in the order sent. The reply is `done` or `failed`, or `prepared` for `prepare`. */
export type ProbeRequest =
  | { readonly ask: 'prepare'; readonly spec: ClusterSpec; readonly options: ProbeOptions }
  | { readonly ask: 'start'; readonly origin: RecordOrigin }
  | { readonly ask: 'slow-down'; readonly except: readonly string[] }
  | { readonly ask: 'stop' | 'finals' };

export type ProbeResponse =
  | {
      readonly say: 'prepared';
      readonly ask: 'prepare';
      readonly series: readonly SeriesInfo[];
      readonly registers: Readonly<Record<string, string>>;
    }
  | { readonly say: 'records'; readonly records: readonly HistoryRecord[] }
  | { readonly say: 'done'; readonly ask: ProbeRequest['ask'] }
  | { readonly say: 'failed'; readonly ask: ProbeRequest['ask']; readonly error: ErrorData };

export interface ProbeProcess extends Pick<PreparedProbes, 'series' | 'registers'> {
  /** Call once, after the header of the history is written. */
  start(recorder: FileRecorder): Promise<RunningProbes>;
  /** Ends the process with all of its connections and commands. Always call it. */
  end(): Promise<void>;
}

/** Beside this file in the bundle (scripts/build.mjs). */
const ENTRY = fileURLToPath(new URL('./quorate.js', import.meta.url));
/** Timeout for a hung process: a normal stop takes three seconds at most. */
const ANSWER_DEADLINE_MS = 10_000;
/** Thousands of elements, from a cluster that has just recovered. */
const FINALS_DEADLINE_MS = 60_000;

/** Returns when the probes are prepared. Throws the errors of prepareProbes, and COMMAND_FAILED if spawn fails. */
export async function startProbeProcess(ctx: Context, spec: ClusterSpec, options: ProbeOptions): Promise<ProbeProcess> {
  const child = fork(ENTRY, [PROBES_ARGUMENT], {
    // Compiling in the background would take a second core from the cluster.
    execArgv: [...process.execArgv, '--single-threaded'],
    // Structured clone costs less than JSON, and knows bigint.
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const link = connect(child);
  const onAbort = () => void link.end();
  // Only until the probes are prepared: afterwards the caller stops the process, so that pending operations are
  // recorded.
  ctx.signal.addEventListener('abort', onAbort, { once: true });
  try {
    // `omitted` has a function, which cannot be sent to a process. Only plans need it.
    const prepared = await link.ask({ ask: 'prepare', spec: { ...spec, omitted: undefined }, options });
    if (prepared.say !== 'prepared')
      throw new QuorateError('INTERNAL', `unexpected message from the probe process: ${prepared.say}`);
    const { series, registers } = prepared;
    return { series, registers, end: link.end, start: (recorder) => begin(ctx, link, recorder) };
  } catch (error) {
    await link.end();
    throw error;
  } finally {
    ctx.signal.removeEventListener('abort', onAbort);
  }
}

async function begin(ctx: Context, link: Link, recorder: FileRecorder): Promise<RunningProbes> {
  link.follow(recorder);
  await within(ctx, ANSWER_DEADLINE_MS, link.ask({ ask: 'start', origin: recorder.origin }), 'start');
  let stopping: Promise<void> | undefined;
  return {
    slowDown: (except) => within(ctx, ANSWER_DEADLINE_MS, link.ask({ ask: 'slow-down', except }), 'slow down'),
    stop: () => {
      // Stop the probes even after Ctrl-C.
      stopping ??= within(
        { signal: new AbortController().signal },
        ANSWER_DEADLINE_MS,
        link.ask({ ask: 'stop' }),
        'stop',
      );
      return stopping;
    },
    readFinals: (finalCtx) => within(finalCtx, FINALS_DEADLINE_MS, link.ask({ ask: 'finals' }), 'read the final state'),
  };
}

/** Throws WAIT_TIMED_OUT, ABORTED. */
async function within(ctx: Pick<Context, 'signal'>, ms: number, work: Promise<unknown>, what: string): Promise<void> {
  const controller = new AbortController();
  const late = sleep(scaled(ms), { signal: AbortSignal.any([ctx.signal, controller.signal]) }).then(() => {
    throw new QuorateError('WAIT_TIMED_OUT', `the probes did not ${what} within ${formatDuration(scaled(ms))}`);
  });
  try {
    await Promise.race([work, late]);
  } finally {
    controller.abort();
    late.catch(() => {});
  }
}

interface Link {
  /** Rejects with what the process threw, or if it exits before it answers. */
  ask(request: ProbeRequest): Promise<ProbeResponse>;
  /** Where records go from now on. */
  follow(recorder: Recorder): void;
  end(): Promise<void>;
}

function connect(child: ChildProcess): Link {
  const waiting = new Map<string, { resolve: (answer: ProbeResponse) => void; reject: (error: unknown) => void }>();
  let sink: Recorder | undefined;
  let reason = new QuorateError('INTERNAL', 'the probe process exited');
  const exited = new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
    // The process could not be started or killed. Without a listener, this error would crash quorate.
    child.on('error', (cause) => {
      const hint = 'free processes and memory on this host';
      reason = new QuorateError('COMMAND_FAILED', `the probe process failed: ${cause.message}`, { hint, cause });
      resolve();
    });
  });
  void exited.then(() => {
    for (const { reject } of waiting.values()) reject(reason);
    waiting.clear();
  });
  child.on('message', (message) => {
    const answer = message as ProbeResponse;
    if (answer.say === 'records') {
      for (const record of answer.records) sink?.write(record);
      return;
    }
    const waiter = waiting.get(answer.ask);
    waiting.delete(answer.ask);
    if (answer.say === 'failed') waiter?.reject(errorOf(answer.error));
    else waiter?.resolve(answer);
  });
  return {
    ask: (request) =>
      new Promise((resolve, reject) => {
        waiting.set(request.ask, { resolve, reject });
        child.send(request, (error) => error && reject(error));
      }),
    follow: (recorder) => {
      sink = recorder;
    },
    end: async () => {
      if (child.exitCode === null && child.signalCode === null) child.kill('SIGKILL');
      await exited;
    },
  };
}

function errorOf({ code, message, hint }: ErrorData): QuorateError {
  return new QuorateError(code as ConstructorParameters<typeof QuorateError>[0], message, { hint });
}
