// Starts a background program with its own log. The program cannot outlive this process.
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import announceScript from './announce.sh';
import { describeExit, runCommand } from './command.ts';
import type { Context } from './context.ts';
import { messageOf } from './errors.ts';
import { PROCESS_SUFFIX } from './scratch.ts';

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

/** Starts argv with its log and process file in `directory`. The kernel kills it when this process dies. */
export async function startBackground(
  ctx: Context,
  directory: string,
  name: string,
  argv: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<BackgroundProcess> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const log = join(directory, `${name}.log`);
  const controller = new AbortController();
  const signal = AbortSignal.any([ctx.signal, controller.signal]);
  const announce = ['sh', '-c', announceScript, 'sh', join(directory, `${name}${PROCESS_SUFFIX}`), log];
  let failure: string | undefined;
  const ended = runCommand({ ...ctx, signal }, ['setpriv', '--pdeathsig', 'KILL', ...announce, ...argv], {
    timeoutMs: 0,
    allowFailure: true,
    env,
  }).then(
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
      const text = await readFile(log, 'utf8').catch(() => '');
      return ctx.redactor.redact(text.trim().split('\n').slice(-LOG_LINES).join('\n'));
    },
    stop: async () => {
      controller.abort();
      await ended;
    },
  };
}
