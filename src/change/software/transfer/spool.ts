// The commands of spool.sh. All throw what Machine.exec throws.
import { createReadStream, createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { workDir } from '../../../core/files/paths.ts';
import { createScratchDir } from '../../../core/files/scratch.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import type { Machine } from '../../../machines/machine.ts';
import { UPLOAD_DEADLINE_MS } from '../../../machines/remote-files.ts';
import { renderScript } from '../../../node/scripts/script.ts';
import { TRANSFER_PORT } from '../../../spec/network/ports.ts';
import script from './spool.sh';

/** A file of this host, as it travels. */
export interface Parcel {
  readonly path: string;
  readonly sha256: string;
  readonly sizeBytes: number;
  readonly isCompressed: boolean;
}

export interface Spool {
  readonly sizeBytes: number;
  readonly freeBytes: number;
  /** Bytes by name. */
  readonly files: ReadonlyMap<string, number>;
}

const DAMAGED = 65;
/** After this long without a connection or data, the port closes by itself. */
const IDLE_TIMEOUT_MS = 30_000;
const CONNECT_MS = 3_000;
/** Transfers share the link. */
const LONG = { timeoutMs: 3 * UPLOAD_DEADLINE_MS };

function spool(...args: readonly (string | number)[]): readonly string[] {
  const seconds = {
    IDLE_TIMEOUT_SECONDS: Math.ceil(scaled(IDLE_TIMEOUT_MS) / 1000),
    CONNECT_SECONDS: Math.ceil(scaled(CONNECT_MS) / 1000),
  };
  return ['sh', '-c', renderScript(script, { DAMAGED, TRANSFER_PORT, ...seconds }), 'spool', ...args.map(String)];
}

/** The machine has removed its copy, because the checksum was wrong. */
export const isDamaged = (error: unknown): boolean => error instanceof QuorateError && error.data.exitCode === DAMAGED;

export async function listSpool(ctx: Context, machine: Machine): Promise<Spool> {
  const { stdout } = await machine.exec(ctx, spool('list'));
  const [[size, free] = [], ...files] = stdout
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  return {
    sizeBytes: 1024 * Number(size),
    freeBytes: 1024 * Number(free),
    files: new Map(files.map(([name = '', bytes]) => [name, Number(bytes)])),
  };
}

/** From this host. The machine has the first `offset` bytes. */
export async function write(ctx: Context, machine: Machine, { path, sha256 }: Parcel, offset: number): Promise<void> {
  const send = (file: string) => machine.exec(ctx, spool('write', sha256, offset), { ...LONG, stdin: { file } });
  if (offset === 0) return void (await send(path));
  const scratch = await createScratchDir(workDir(), 'transfer');
  try {
    const rest = join(scratch.path, 'rest');
    await pipeline(createReadStream(path, { start: offset }), createWriteStream(rest));
    await send(rest);
  } finally {
    await scratch.remove();
  }
}

/** From one machine to another. A machine can receive one file at a time. */
export async function pass(ctx: Context, from: Machine, to: Machine, { sha256, sizeBytes }: Parcel): Promise<void> {
  const stop = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, stop.signal]) };
  let log = '';
  let sending: Promise<unknown> | undefined;
  let failure: unknown;
  const onOutput = (text: string): void => {
    log += text;
    if (!log.includes('listening on')) return;
    sending ??= from.exec(own, spool('send', sha256, from.address, to.address), LONG).catch((error: unknown) => {
      failure = error;
      stop.abort();
    });
  };
  try {
    await to.exec(own, spool('receive', sha256, sizeBytes, to.address, from.address), { ...LONG, onOutput });
  } catch (error) {
    const cause = failure ?? error;
    stop.abort();
    throw cause;
  } finally {
    await sending;
  }
}

/** Runs `argv` with the uncompressed content on its standard input. */
export async function feed(
  ctx: Context,
  machine: Machine,
  parcel: Parcel,
  argv: readonly string[],
  isKept: boolean,
): Promise<void> {
  const how = [parcel.isCompressed ? 'gzip' : 'plain', isKept ? 'keep' : 'remove'];
  await machine.exec(ctx, spool('feed', parcel.sha256, ...how, ...argv), LONG);
}

export async function clearSpool(ctx: Context, machine: Machine): Promise<void> {
  await machine.exec(ctx, spool('clear'));
}
