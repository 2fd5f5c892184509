// A Go module as module proxies serve it: a zip file (PKWARE APPNOTE 4.3).
import { createHash } from 'node:crypto';
import { type FileHandle, mkdir, open, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { inflateRaw } from 'node:zlib';

const inflate = promisify(inflateRaw);

/** The record at the end of a zip. A comment of up to 64 KiB may follow. */
const END = { signature: Buffer.from([0x50, 0x4b, 5, 6]), maxSize: 22 + 65_535 } as const;
const ENTRY = { signature: 0x02014b50, size: 46 } as const;
const LOCAL_SIZE = 30;
const DEFLATED = 8;

interface ZipEntry {
  readonly name: string;
  readonly isDeflated: boolean;
  readonly packedSize: number;
  /** Offset of the entry's local header. */
  readonly offset: number;
}

/**
 * Unpacks a module without the `module@version/` prefix, and returns its go.sum hash for the caller to compare. Renames
 * `_go.mod` to go.mod: a module zip cannot contain a nested go.mod.
 */
export async function unpackModule(zip: string, prefix: string, target: string): Promise<string> {
  const file = await open(zip, 'r');
  try {
    const lines: [string, string][] = [];
    const directories = new Set<string>();
    for (const entry of await readEntries(file)) {
      const path = entry.name.slice(prefix.length);
      if (!entry.name.startsWith(prefix) || path.split('/').includes('..'))
        throw new Error(`unexpected name in the zip file: ${entry.name}`);
      const content = await readContent(file, entry);
      lines.push([entry.name, createHash('sha256').update(content).digest('hex')]);
      const place = join(target, dirname(path), basename(path).replace(/^_go\.mod$/, 'go.mod'));
      if (!directories.has(dirname(place))) await mkdir(dirname(place), { recursive: true });
      directories.add(dirname(place));
      await writeFile(place, content);
    }
    return hashOf(lines);
  } finally {
    await file.close();
  }
}

/** golang.org/x/mod/sumdb/dirhash, Hash1. */
function hashOf(files: readonly (readonly [name: string, sha256: string])[]): string {
  const hash = createHash('sha256');
  for (const [name, sha256] of [...files].sort(([a], [b]) => (a < b ? -1 : 1))) hash.update(`${sha256}  ${name}\n`);
  return `h1:${hash.digest('base64')}`;
}

async function readEntries(file: FileHandle): Promise<readonly ZipEntry[]> {
  const { size } = await file.stat();
  const tailSize = Math.min(size, END.maxSize);
  const tail = await readAt(file, size - tailSize, tailSize);
  const end = tail.lastIndexOf(END.signature);
  if (end < 0) throw new Error('not a zip file');
  const directory = await readAt(file, tail.readUInt32LE(end + 16), tail.readUInt32LE(end + 12));
  const entries: ZipEntry[] = [];
  for (let at = 0; at < directory.length; ) {
    if (directory.readUInt32LE(at) !== ENTRY.signature) throw new Error('the zip directory is corrupt');
    const [nameSize = 0, extraSize = 0, commentSize = 0] = [28, 30, 32].map((place) =>
      directory.readUInt16LE(at + place),
    );
    const nameEnd = at + ENTRY.size + nameSize;
    entries.push({
      name: directory.toString('utf8', at + ENTRY.size, nameEnd),
      isDeflated: directory.readUInt16LE(at + 10) === DEFLATED,
      packedSize: directory.readUInt32LE(at + 20),
      offset: directory.readUInt32LE(at + 42),
    });
    at = nameEnd + extraSize + commentSize;
  }
  return entries;
}

async function readContent(file: FileHandle, { isDeflated, packedSize, offset }: ZipEntry): Promise<Buffer> {
  const header = await readAt(file, offset, LOCAL_SIZE);
  const start = offset + LOCAL_SIZE + header.readUInt16LE(26) + header.readUInt16LE(28);
  const packed = await readAt(file, start, packedSize);
  return isDeflated ? await inflate(packed) : packed;
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  if (bytesRead !== length) throw new Error('the zip file is truncated');
  return buffer;
}
