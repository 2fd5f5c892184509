// Reads the files that users name: within a limit, also from a pipe, and as UTF-8.
import { constants, createReadStream, openSync, readFileSync, statSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { devNull } from 'node:os';
import { addAbortSignal, type Readable } from 'node:stream';
import { shellQuote } from '../text.ts';
import { FILE_LIMITS, type FileLimit, RefusedFile, requireLines, requireSize, type YamlLimit } from './limits.ts';

let commandSignal: AbortSignal | undefined;

/** Any file can be a pipe whose writer never comes, and few readers have a context with the signal. */
export function abortReadsWith(signal: AbortSignal | undefined): void {
  commandSignal = signal;
}

/** Throws RefusedFile, and the errors of readFile. */
export async function readUserFile(path: string, limit: FileLimit = FILE_LIMITS.small): Promise<Buffer> {
  const info = await stat(path).catch(() => undefined);
  if (info?.isFIFO() || info?.isCharacterDevice()) return readUserStream(await openSpecial(path, info.isFIFO()), limit);
  requireSize(info?.size ?? 0, limit);
  return readFile(path);
}

/** For the few readers that cannot wait. It refuses pipes, which would block signals. */
export function readUserFileSync(path: string, limit: FileLimit = FILE_LIMITS.small): Buffer {
  if (path === devNull) return Buffer.alloc(0);
  const info = statSync(path);
  if (!info.isFile()) throw new RefusedFile('it is not a regular file');
  requireSize(info.size, limit);
  return readFileSync(path);
}

/** A read that blocks in Node.js's thread pool cannot be aborted, and even keeps the process from exiting. */
async function openSpecial(path: string, isPipe: boolean): Promise<Readable> {
  const [{ Socket }, tty] = await Promise.all([import('node:net'), import('node:tty')]);
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  if (isPipe) return new Socket({ fd, readable: true, writable: false });
  return tty.isatty(fd) ? new tty.ReadStream(fd) : createReadStream(path, { fd });
}

/** Throws RefusedFile as soon as the stream exceeds the limit. */
export async function readUserStream(stream: AsyncIterable<Buffer | string>, limit: FileLimit): Promise<Buffer> {
  if (commandSignal !== undefined && 'destroy' in stream) addAbortSignal(commandSignal, stream as Readable);
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream) {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    size += bytes.length;
    requireSize(size, limit);
    chunks.push(bytes);
  }
  return Buffer.concat(chunks);
}

/** The text for a parser, with \n at the end of its lines. Throws like readUserFile. */
export async function readUserText(path: string, limit: FileLimit | YamlLimit = FILE_LIMITS.small): Promise<string> {
  const text = decodeText(await readUserFile(path, limit), path);
  // Converting millions of line ends would take seconds.
  if ('values' in limit) requireLines(text, limit);
  return withUnixLines(text);
}

/** Without a byte order mark. `path` is for the message. Throws RefusedFile for anything but UTF-8. */
export function decodeText(bytes: Uint8Array, path?: string): string {
  try {
    // UTF-16 without a byte order mark is valid UTF-8, with zero bytes.
    if (!bytes.includes(0)) return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {}
  const [readable = ''] = new TextDecoder().decode(bytes).split(/[\uFFFD\0]/, 1);
  const iconv = 'iconv -f UTF-16 -t UTF-8';
  // The copy is private, because the file may hold a key.
  const command = path ? `(umask 077; ${iconv} ${shellQuote(path)} > ${shellQuote(`${path}.utf8`)})` : iconv;
  const reason = `the text is not UTF-8; save it as UTF-8, or convert it from UTF-16: ${command}`;
  throw new RefusedFile(reason, readable.split('\n').length);
}

export function withUnixLines(text: string): string {
  return text.replace(/\r\n?/g, '\n');
}
