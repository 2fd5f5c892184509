// The files behind a path, as streams: the file itself, or those of a directory or a tar archive. Nothing is unpacked.

import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { extract } from 'tar-stream';
import { FILE_LIMITS } from '../../core/files/limits.ts';

export type Bytes = AsyncIterable<Buffer>;

export interface Input {
  readonly path: string;
  /** It is one of many files in a dump, so it may hold anything. */
  readonly isPart: boolean;
  /** Undefined for a file that holds no JSON or YAML by its name. */
  readonly bytes: Bytes | undefined;
}

const MAX_UNPACKED_GIB = FILE_LIMITS.packedDump.mib / 1024;
const HEAD_BYTES = 16_384;
const CHUNK_BYTES = 262_144;
const OBJECTS = /(^|\/)[^./][^/]*\.(json|ya?ml)$/i;
const OTHER_PACKERS = /^(504b0304|425a683|fd377a58|28b52ffd)/;

/** The first bytes, and the stream that still has them. */
export async function peek(bytes: Bytes): Promise<{ readonly head: Buffer; readonly all: Bytes }> {
  const iterator = bytes[Symbol.asyncIterator]();
  const first: Buffer[] = [];
  for (let size = 0; size < HEAD_BYTES;) {
    const { done, value } = await iterator.next();
    if (done) break;
    size += first[first.push(Buffer.from(value)) - 1]?.length ?? 0;
  }
  async function* all(): Bytes {
    yield* first;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return { head: Buffer.concat(first), all: all() };
}

async function* limited(bytes: Bytes, limit: number): Bytes {
  let size = 0;
  for await (const chunk of bytes) {
    size += chunk.length;
    if (size > limit) throw new Error(`it holds more than ${MAX_UNPACKED_GIB} GiB; unpack it, and pass the directory`);
    yield chunk;
  }
}

/** The reader of the last stream sees any error. */
const ignore = (): void => {};

async function* unpacked(path: string, bytes: Bytes, limit: number, mayBeZipped = true): AsyncGenerator<Input> {
  const { head, all } = await peek(bytes);
  const magic = head.subarray(0, 4).toString('hex');
  if (OTHER_PACKERS.test(magic)) throw new Error('only tar and gzip are read; unpack it, and pass the directory');
  if (mayBeZipped && magic.startsWith('1f8b')) {
    const plain = pipeline(Readable.from(all), createGunzip({ chunkSize: CHUNK_BYTES }), ignore);
    return yield* unpacked(path, limited(plain, limit), limit, false);
  }
  if (head.toString('latin1', 257, 262) !== 'ustar') return yield { path, isPart: false, bytes: all };
  const entries = extract();
  pipeline(Readable.from(all), entries as unknown as NodeJS.WritableStream, ignore);
  for await (const entry of entries) {
    const { name, type } = entry.header;
    // A reader that stops early must not close the entry, which would close the archive.
    const iterator = (entry as Bytes)[Symbol.asyncIterator]();
    const content = { [Symbol.asyncIterator]: () => ({ next: () => iterator.next() }) };
    if (type === 'file') yield { path: name, isPart: true, bytes: OBJECTS.test(name) ? content : undefined };
    for await (const _rest of content);
  }
}

/** Opened when it is read. */
async function* bytesOf(path: string): Bytes {
  yield* createReadStream(path, { highWaterMark: CHUNK_BYTES });
}

/** Read each input before asking for the next. Throws an Error with the reason. */
export async function* inputsOf(
  path: string,
  stdin: NodeJS.ReadableStream | undefined,
  limit: number = MAX_UNPACKED_GIB * 2 ** 30,
): AsyncGenerator<Input> {
  if (stdin !== undefined) return yield* unpacked(path, stdin as Bytes, limit);
  if (!(await stat(path)).isDirectory()) return yield* unpacked(path, bytesOf(path), limit);
  for (const name of (await readdir(path, { recursive: true })).sort()) {
    const file = join(path, name);
    if (!(await stat(file).catch(() => undefined))?.isFile()) continue;
    yield { path: file, isPart: true, bytes: OBJECTS.test(name) ? bytesOf(file) : undefined };
  }
}
