// Starts a background program with its own log. The program cannot outlive this process.
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../context.ts';
import { messageOf } from '../errors.ts';
import { PROCESS_SUFFIX } from '../files/scratch.ts';
import announceScript from './announce.sh';
import { describeExit, type ExecResult, runCommand } from './command.ts';
import endWithParent from './end-with-parent.sh';
import { shellArgv } from './script.ts';

/** Before an argv: its program is killed when this process dies. */
export const ENDS_WITH_PARENT: readonly string[] = shellArgv(endWithParent);

/** Lines of a log that an error shows. */
const LOG_LINES = 6;

export interface BackgroundProcess {
  readonly name: string;
  /** Why it has exited; undefined while it runs. */
  failure(): string | undefined;
  /** The last lines of its log, redacted. */
  lastWords(): Promise<string>;
  /** Sends SIGTERM, and SIGKILL five seconds later. Returns when the program has exited. Idempotent. */
  stop(): Promise<void>;
}

/** Starts argv with its log and process file in `directory`. It is killed when this process dies. */
export async function startBackground(
  ctx: Context,
  directory: string,
  name: string,
  argv: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<BackgroundProcess> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const log = join(directory, `${name}.log`);
  const announce = shellArgv(announceScript, [join(directory, `${name}${PROCESS_SUFFIX}`), log]);
  const options = { timeoutMs: 0, allowFailure: true, env };
  const run = (own: Context) => runCommand(own, [...ENDS_WITH_PARENT, ...announce, ...argv], options);
  return inBackground(ctx, name, run, () => readFile(log, 'utf8').catch(() => ''));
}

/** Lets a command run until it is stopped, here or on a machine. */
export function inBackground(
  ctx: Context,
  name: string,
  run: (ctx: Context) => Promise<ExecResult>,
  readLog: () => Promise<string>,
): BackgroundProcess {
  const controller = new AbortController();
  let failure: string | undefined;
  const ended = run({ ...ctx, signal: AbortSignal.any([ctx.signal, controller.signal]) }).then(
    (result) => {
      failure = describeExit(result);
    },
    (error: unknown) => {
      failure = messageOf(error);
    },
  );
  return {
    name,
    failure: () => failure,
    lastWords: async () => {
      const text = await readLog();
      return ctx.redactor.redact(text.trim().split('\n').slice(-LOG_LINES).join('\n'));
    },
    stop: async () => {
      controller.abort();
      await ended;
    },
  };
}
