// Commands whose output goes to a log as it comes: a step can take minutes.
import { appendFileSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa, type Options } from 'execa';
import { ROOT } from './cli.ts';

export interface Ran {
  readonly exitCode: number;
  readonly stdout: string;
  /** With standard error. */
  readonly all: string;
}

interface LoggedOptions extends Pick<Options, 'cwd' | 'env' | 'extendEnv'> {
  readonly input: string | Uint8Array;
  /** Logs only the title. */
  readonly isQuiet?: boolean;
}

export function logPath(name: string): string {
  const directory = resolve(ROOT, process.env.QUORATE_TEST_LOGS ?? 'coverage/logs');
  mkdirSync(directory, { recursive: true });
  return join(directory, `${name}.log`);
}

export async function runLogged(
  log: string,
  title: string,
  [program = '', ...args]: readonly string[],
  { isQuiet, ...options }: LoggedOptions,
): Promise<Ran> {
  appendFileSync(log, `\n${new Date().toISOString()} ${title}\n`);
  const child = execa(program, args, { ...options, all: true, reject: false });
  if (!isQuiet) child.all.on('data', (chunk: Buffer) => appendFileSync(log, chunk));
  const { exitCode = -1, stdout, all } = await child;
  return { exitCode, stdout, all };
}

/** Standard output, or a failure with all output. */
export function succeeded(title: string, { exitCode, stdout, all }: Ran): string {
  if (exitCode !== 0) throw new Error(`${title} exited with ${exitCode}\n${all}`);
  return stdout;
}
