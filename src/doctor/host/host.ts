// What checks can ask of this host. Tests replace it.
import { readFile, statfs } from 'node:fs/promises';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { findGo } from '../../artifacts/build/index.ts';
import { type ReleaseNetwork, releaseNetwork } from '../../artifacts/download/http.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { exists, findProgram } from '../../core/files/file.ts';
import { runCommand } from '../../core/processes/command.ts';
import { hasProcFilesystem } from '../../core/processes/process.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';

export interface HostCommandResult {
  /** 127 if there is no such program. */
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Methods throw only ABORTED. */
export interface Host {
  readonly isRoot: boolean;
  readonly hasProc: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Undefined if the file cannot be read. */
  read(path: string): Promise<string | undefined>;
  run(ctx: Context, argv: readonly string[], timeoutMs?: number): Promise<HostCommandResult>;
  /** The path of a program, from PATH or the sbin directories. */
  which(program: string): Promise<string | undefined>;
  /** True if a TCP connection is accepted or refused within a second. */
  answers(ctx: Context, address: string, port: number): Promise<boolean>;
  /** Why a URL cannot be reached; undefined if it can. */
  reach(ctx: Context, url: string): Promise<string | undefined>;
  /** The version of a Go that can build artifacts. */
  go(ctx: Context): Promise<string | undefined>;
  /** Free space on the file system of `path`, which need not exist. */
  freeBytes(path: string): Promise<number>;
}

export function thisHost(): Host {
  const network = releaseNetwork({ pausesMs: [] });
  return {
    isRoot: process.getuid?.() === 0,
    hasProc: hasProcFilesystem(),
    env: process.env,
    read: (path) => readFile(path, 'utf8').catch(() => undefined),
    run: runQuietly,
    which: findProgram,
    answers,
    reach: (ctx, url) => reach(ctx, network, url),
    go: async (ctx) => (await findGo(ctx))?.version,
    freeBytes: async (path) => {
      const { bavail, bsize } = await statfs(await nearestExistingPath(path));
      return bavail * bsize;
    },
  };
}

const NOT_FOUND = 127;
const CONNECT_TIMEOUT_MS = 1000;

async function runQuietly(ctx: Context, argv: readonly string[], timeoutMs = 10_000): Promise<HostCommandResult> {
  try {
    return await runCommand(ctx, argv, { allowFailure: true, timeoutMs, env: { LC_ALL: 'C' } });
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    return { exitCode: NOT_FOUND, stdout: '', stderr: messageOf(error) };
  }
}

async function reach(ctx: Context, network: ReleaseNetwork, url: string): Promise<string | undefined> {
  try {
    const response = await network.open(ctx, url);
    response.destroy();
    // Registries respond with 401 until a client fetches a token, which anyone can do.
    const isThere = response.statusCode === 200 || response.statusCode === 401;
    return isThere ? undefined : `${new URL(url).host} answered ${response.statusCode}`;
  } catch (error) {
    throwIfAborted(ctx);
    return messageOf(error);
  }
}

function answers({ signal }: Context, address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, signal });
    const end = (isThere: boolean) => {
      socket.destroy();
      resolve(isThere);
    };
    socket.setTimeout(scaled(CONNECT_TIMEOUT_MS), () => end(false));
    socket.once('connect', () => end(true));
    socket.once('error', (error: NodeJS.ErrnoException) => end(error.code === 'ECONNREFUSED'));
  });
}

/** The path itself, or the nearest parent that exists. */
export async function nearestExistingPath(path: string): Promise<string> {
  let at = path;
  while (at !== dirname(at) && !(await exists(at))) at = dirname(at);
  return at;
}
