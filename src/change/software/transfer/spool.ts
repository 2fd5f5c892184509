// The commands of spool.sh. All throw what Machine.exec throws.
import { createReadStream, createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { workDir } from '../../../core/files/paths.ts';
import { createScratchDir } from '../../../core/files/scratch.ts';
import { parseJson } from '../../../core/text.ts';
import type { Machine } from '../../../machines/machine.ts';
import { TRANSFER_DIR } from '../../../node/paths.ts';
import { renderScript, scriptArgv } from '../../../node/scripts/script.ts';
import { connect, LONG, socatConstants } from './connect.ts';
import type { Installed, Piece } from './pieces.ts';
import script from './spool.sh';

/** A file as it travels. */
export interface Parcel {
  readonly sha256: string;
  readonly sizeBytes: number;
  readonly isCompressed: boolean;
}

export interface StoredParcel extends Parcel {
  /** Where its sender has it. */
  readonly path: string;
}

export interface Disk {
  readonly mountPoint: string;
  readonly sizeBytes: number;
  readonly freeBytes: number;
}

export interface Spool extends Disk, Installed {
  /** Bytes by name. */
  readonly files: ReadonlyMap<string, number>;
}

const DAMAGED = 65;

function spool(...args: readonly (string | number)[]): readonly string[] {
  return scriptArgv(renderScript(script, { DAMAGED, ...socatConstants() }), args.map(String));
}

/** A copy is missing, or its size or checksum is wrong. If it was in the spool, the machine has removed it. */
export const isDamaged = (error: unknown): boolean => error instanceof QuorateError && error.data.exitCode === DAMAGED;

function parseDisk(row: string): Disk {
  const [, size, free, mountPoint = ''] = / (\d+) +\d+ +(\d+) +\S+ +(\/.*)$/.exec(row) ?? [];
  return { mountPoint, sizeBytes: 1024 * Number(size), freeBytes: 1024 * Number(free) };
}

export async function listSpool(ctx: Context, machine: Machine): Promise<Spool> {
  const [disk = '', ...lines] = (await machine.exec(ctx, spool('list'))).stdout.split('\n');
  const of = (kind: string): string[] =>
    lines.flatMap((line) => (line.startsWith(`${kind} `) ? line.slice(kind.length + 1) : []));
  const files = of('file').map((line) => line.split(' '));
  return {
    ...parseDisk(disk),
    files: new Map(files.map(([name = '', bytes]) => [name, Number(bytes)])),
    blobDirectory: of('blobs').join(),
    blobs: new Set(of('blob')),
    binaries: (parseJson(of('binaries').join()) ?? {}) as Installed['binaries'],
  };
}

/** containerd's disk, then those of the directories, which need not exist. */
export async function readDisks(ctx: Context, machine: Machine, directories: readonly string[]): Promise<Disk[]> {
  return (await machine.exec(ctx, spool('disks', ...directories))).stdout.trim().split('\n').map(parseDisk);
}

export async function isIntact(ctx: Context, machine: Machine, { sha256 }: Parcel): Promise<boolean> {
  return (await machine.exec(ctx, spool('verify', sha256), { ...LONG, allowFailure: true })).exitCode === 0;
}

/** From this host. The machine has the first `offset` bytes. */
export async function write(
  ctx: Context,
  machine: Machine,
  { path, sha256 }: StoredParcel,
  offset: number,
): Promise<void> {
  const send = (file: string) => machine.exec(ctx, spool('write', sha256, offset), { ...LONG, stdin: { file } });
  if (offset === 0) return void (await send(path));
  await using scratch = await createScratchDir(workDir(), 'transfer');
  const rest = join(scratch.path, 'rest');
  await pipeline(createReadStream(path, { start: offset }), createWriteStream(rest));
  await send(rest);
}

/** From one machine to another, which can receive one file at a time. Without `pieces`, from the sender's spool. */
export function pass(
  ctx: Context,
  from: Machine,
  to: Machine,
  { sha256, sizeBytes }: Parcel,
  pieces: readonly Piece[] = [{ path: `${TRANSFER_DIR}/${sha256}`, sizeBytes }],
): Promise<void> {
  const words = pieces.map((one) =>
    'path' in one ? `${one.sizeBytes}:${one.path}` : `text:${one.toString('base64')}`,
  );
  return connect(
    ctx,
    { machine: to, argv: spool('receive', sha256, sizeBytes, to.address, from.address) },
    { machine: from, argv: spool('send', sha256, from.address, to.address, ...words) },
  );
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
