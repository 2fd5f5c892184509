// Reads keys from an etcd snapshot without starting etcd. The file is a bbolt database (bbolt, internal/common), whose
// bucket `key` has one mvccpb.KeyValue for each revision (etcd, server/storage/mvcc).
import { type FileHandle, open } from 'node:fs/promises';
import { QuorateError } from '../core/errors.ts';
import { protobufFields, protobufText } from '../core/formats/protobuf.ts';

const MAGIC = 0xed0cdaed;
const [HEADER_BYTES, ELEMENT_BYTES, META_BYTES] = [16, 16, 80];
const BRANCH_FLAG = 1;
/** A revision has 17 bytes. That of a deletion has one more. */
const TOMBSTONE_BYTES = 18;

type Entry = readonly [key: Buffer, value: Buffer];

/**
 * The latest value of each key that begins with one of the prefixes. `reduce` keeps memory small: it gets every
 * revision of a value, and returns what the caller needs. Throws ARCHIVE_DAMAGED.
 */
export async function readSnapshotKeys<T>(
  path: string,
  prefixes: readonly string[],
  reduce: (key: string, value: Buffer) => T,
): Promise<ReadonlyMap<string, T>> {
  await using file = await open(path);
  const found = new Map<string, T>();
  for await (const [revision, record] of revisionsIn(file)) {
    const key = protobufText(record, 1);
    if (!prefixes.some((prefix) => key.startsWith(prefix))) continue;
    if (revision.length === TOMBSTONE_BYTES) found.delete(key);
    else found.set(key, reduce(key, Buffer.concat(protobufFields(record, 5))));
  }
  return found;
}

async function read(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, position);
  if (bytesRead < length) throw new QuorateError('ARCHIVE_DAMAGED', 'the etcd snapshot is cut short');
  return buffer;
}

/** Oldest first. */
async function* revisionsIn(file: FileHandle): AsyncGenerator<Entry> {
  const first = await read(file, 0, META_BYTES);
  if (first.readUInt32LE(16) !== MAGIC) throw new QuorateError('ARCHIVE_DAMAGED', 'the etcd snapshot is no database');
  const pageBytes = first.readUInt32LE(24);
  const second = await read(file, pageBytes, META_BYTES);
  // The meta page with the higher transaction ID counts.
  const meta = first.readBigUInt64LE(64) > second.readBigUInt64LE(64) ? first : second;

  const pageAt = async (id: bigint): Promise<Buffer> => {
    const position = Number(id) * pageBytes;
    const page = await read(file, position, pageBytes);
    const overflow = page.readUInt32LE(12);
    return overflow === 0 ? page : read(file, position, (1 + overflow) * pageBytes);
  };
  async function* entriesBelow(page: Buffer): AsyncGenerator<Entry> {
    for (let index = 0; index < page.readUInt16LE(10); index++) {
      const at = HEADER_BYTES + index * ELEMENT_BYTES;
      if (page.readUInt16LE(8) & BRANCH_FLAG) yield* entriesBelow(await pageAt(page.readBigUInt64LE(at + 8)));
      else yield leafEntry(page, at);
    }
  }

  for await (const [name, bucket] of entriesBelow(await pageAt(meta.readBigUInt64LE(32)))) {
    if (name.toString() !== 'key') continue;
    const root = bucket.readBigUInt64LE(0);
    // A small bucket has its only page inline.
    return yield* entriesBelow(root === 0n ? bucket.subarray(HEADER_BYTES) : await pageAt(root));
  }
  throw new QuorateError('ARCHIVE_DAMAGED', 'the etcd snapshot has no keys');
}

function leafEntry(page: Buffer, at: number): Entry {
  const keyAt = at + page.readUInt32LE(at + 4);
  const valueAt = keyAt + page.readUInt32LE(at + 8);
  return [page.subarray(keyAt, valueAt), page.subarray(valueAt, valueAt + page.readUInt32LE(at + 12))];
}
