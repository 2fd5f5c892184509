// File and stream operations of a machine, built on running commands there. All drivers share this code.

import { randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path';
import { Duplex } from 'node:stream';
import type { Context } from '../core/context.ts';
import { packFiles } from '../core/formats/tar.ts';
import type { CommandStreams, ExecOptions, ExecResult } from '../core/processes/command.ts';
import { scaled } from '../core/time/time-factor.ts';
import { abortError } from '../core/time/wait.ts';
import { libraryCall, renderScript, scriptArgv } from '../node/scripts/script.ts';
import { requireSuccess } from './commands.ts';
import type { FileContent, Machine } from './machine.ts';
import readFile from './read-file.sh';
import { throughSession } from './session.ts';
import uploadFile from './upload-file.sh';
import writeFiles from './write-files.sh';

/** Runs argv on the machine: Machine.exec. */
export type Exec = (ctx: Context, argv: readonly string[], options?: ExecOptions) => Promise<ExecResult>;

/** Temporary files are beside their targets, so that rename(2) is atomic. The kubelet ignores names with a dot. */
const PREFIX = '.quorate-';
/** Exit code of READ_SCRIPT. */
const NO_SUCH_FILE = 44;
/** Allows for a large file over a slow link. */
export const UPLOAD_DEADLINE_MS = 30 * 60_000;

const WRITE_SCRIPT = renderScript(writeFiles, { TEMPORARY_PREFIX: PREFIX });

const READ_SCRIPT = renderScript(readFile, { NO_SUCH_FILE });

const UPLOAD_SCRIPT = renderScript(uploadFile, { TEMPORARY_PREFIX: PREFIX });

const SYNC_SCRIPT = libraryCall('sync-disks', 'sync_disks');
/** Pods may have gigabytes of unwritten data on the same disk. */
const SYNC_DEADLINE_MS = 120_000;

/** One command for all files. */
export async function writeFilesVia(exec: Exec, ctx: Context, files: readonly FileContent[]): Promise<void> {
  if (files.length === 0) return;
  const nonce = randomBytes(6).toString('hex');
  const paths = files.map(({ path }) => absolute(path));
  const temporaries = paths.map((path, index) => join(dirname(path), `${PREFIX}${nonce}.${index}`));
  const directories = [...new Set(paths.map(dirname))];
  const archive = await packFiles(
    files.map(({ content, mode }, index) => ({ name: (temporaries[index] ?? '').slice(1), content, mode })),
  );
  const lists = [directories.join('\n'), temporaries.join('\n')];
  await exec(ctx, scriptArgv(WRITE_SCRIPT, [...lists, ...paths]), { stdin: archive });
}

/** The content travels as base64, because a command's output is text. */
export async function readFileVia(exec: Exec, ctx: Context, path: string): Promise<Uint8Array | undefined> {
  const argv = scriptArgv(READ_SCRIPT, [absolute(path)]);
  const result = await exec(ctx, argv, { allowFailure: true });
  if (result.exitCode === NO_SUCH_FILE) return undefined;
  // The file can be a key, and a broken connection must not put a part of it into the error.
  requireSuccess(ctx, { ...result, stdout: '' });
  return Buffer.from(result.stdout, 'base64');
}

export async function uploadVia(exec: Exec, ctx: Context, local: string, remote: string, mode: number): Promise<void> {
  await exec(ctx, writeInputArgv(remote, mode), { stdin: { file: local }, timeoutMs: UPLOAD_DEADLINE_MS });
}

/** Writes standard input to a file, atomically. With `sha256`, other content leaves the file as it is. */
export function writeInputArgv(path: string, mode: number, sha256 = ''): readonly string[] {
  const nonce = randomBytes(6).toString('hex');
  return scriptArgv(UPLOAD_SCRIPT, [absolute(path), mode.toString(8), nonce, ...(sha256 ? [sha256] : [])]);
}

export async function sha256On(ctx: Context, machine: Pick<Machine, 'exec'>, path: string): Promise<string> {
  const { stdout } = await machine.exec(ctx, ['sha256sum', '--', path], { timeoutMs: UPLOAD_DEADLINE_MS });
  return /[0-9a-f]{64}/.exec(stdout)?.[0] ?? '';
}

export async function syncDisksVia(exec: Exec, ctx: Context): Promise<void> {
  await exec(ctx, scriptArgv(SYNC_SCRIPT), { timeoutMs: SYNC_DEADLINE_MS });
}

function absolute(path: string): string {
  if (path.startsWith('/') && !path.endsWith('/') && !path.includes('\n')) return path;
  throw new RangeError(`not an absolute path of a file: ${path}`);
}

export function machineFromExec(alone: Exec, about: Pick<Machine, 'name' | 'address' | 'isDistant'>): Machine {
  const { name, address, isDistant = false } = about;
  const open: Machine['open'] = (ctx, argv) => openOver(alone, ctx, argv);
  const exec = throughSession({ name, address, exec: alone, open });
  return {
    name,
    address,
    isDistant,
    exec,
    open,
    writeFiles: (ctx, files) => writeFilesVia(exec, ctx, files),
    readFile: (ctx, path) => readFileVia(exec, ctx, path),
    upload: (ctx, local, remote, mode) => uploadVia(exec, ctx, local, remote, mode),
  };
}

/**
 * Minimum time before a command may be stopped: a command that is still entering a local machine would survive
 * (local/local-machine.ts). Entering takes about 10 ms.
 */
const ENTERED_MS = 300;

/** Emits no events: such commands are frequent, and run as long as their output is read. */
function openOver(exec: Exec, ctx: Context, argv: readonly string[]): Promise<Duplex> {
  const controller = new AbortController();
  const quiet = { ...ctx, emit: () => {}, signal: controller.signal };
  const start = Date.now();
  const end = () => void setTimeout(() => controller.abort(), Math.max(0, start + scaled(ENTERED_MS) - Date.now()));
  return new Promise((resolve, reject) => {
    if (ctx.signal.aborted) return reject(abortError(ctx.signal));
    let stream: Duplex | undefined;
    const connect = (streams: CommandStreams) => {
      stream = joined(streams, end);
      resolve(stream);
    };
    const stop = () => (stream === undefined ? controller.abort() : stream.destroy());
    ctx.signal.addEventListener('abort', stop, { once: true });
    exec(quiet, argv, { timeoutMs: 0, connect })
      .then(
        () => stream?.push(null),
        (error: Error) => {
          if (stream === undefined) reject(error);
          else stream.destroy(controller.signal.aborted ? undefined : error);
        },
      )
      .finally(() => ctx.signal.removeEventListener('abort', stop));
  });
}

function joined({ stdin, stdout }: CommandStreams, end: () => void): Duplex {
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => void stdout.resume(),
    // Errors of a command that has exited come with the end of the stream.
    write: (chunk, _encoding, done) => void stdin.write(chunk, () => done()),
    destroy: (error, done) => {
      stdin.destroy();
      // A full pipe would keep the command from exiting.
      stdout.resume();
      end();
      done(error);
    },
  });
  stream.on('finish', () => stream.destroy());
  stdin.on('error', () => {});
  stdout.on('error', () => {});
  stdout.on('data', (chunk: Buffer) => {
    if (!stream.destroyed && !stream.push(chunk)) stdout.pause();
  });
  stdout.pause();
  return stream;
}
