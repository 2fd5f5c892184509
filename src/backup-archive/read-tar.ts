// Reads the tar inside an archive. Anyone with the public key can create an archive, so only regular files with plain
// relative names are accepted, each once.
import { createReadStream } from 'node:fs';
import { extract } from 'tar-stream';
import { messageOf, QuorateError } from '../core/errors.ts';

/** Relative, without empty parts, `.` or `..`, and without control characters. */
const PLAIN_NAME = /^(?!.*(?:^|\/)\.{0,2}(?:\/|$))[^\p{Cc}\\]+$/u;

export function isPlainName(name: string): boolean {
  return PLAIN_NAME.test(name);
}

export interface TarMember {
  readonly name: string;
  readonly size: number;
  readonly content: AsyncIterable<Uint8Array>;
}

/**
 * Calls `take` for each file of a tar, in order; it has to read the whole content. Directories are skipped. Throws
 * ARCHIVE_DAMAGED, and what `take` throws.
 */
export async function readTar(path: string, take: (member: TarMember) => Promise<void>): Promise<void> {
  const tar = extract();
  const file = createReadStream(path, { highWaterMark: 1024 * 1024 });
  file.on('error', (error) => tar.destroy(error)).pipe(tar as unknown as NodeJS.WritableStream);
  const seen = new Set<string>();
  try {
    for await (const content of tar) {
      const { name, type, size } = content.header;
      if (type !== 'file' && type !== 'directory') throw damaged(`${show(name)} is neither a file nor a directory`);
      if (!isPlainName(type === 'directory' ? name.replace(/\/$/, '') : name)) {
        throw damaged(`it has a ${type} with the name ${show(name)}`);
      }
      if (type === 'directory') {
        content.resume();
        continue;
      }
      if (seen.has(name)) throw damaged(`it contains ${name} twice`);
      seen.add(name);
      await take({ name, size, content: content as AsyncIterable<Uint8Array> });
    }
  } catch (error) {
    // tar-stream's errors have no code; those of the file system and of an abort have one.
    if (error instanceof QuorateError || (error as NodeJS.ErrnoException).code !== undefined) throw error;
    throw damaged(messageOf(error));
  } finally {
    file.destroy();
  }
}

const show = (text: string): string => JSON.stringify(text.slice(0, 80));

function damaged(how: string): QuorateError {
  return new QuorateError('ARCHIVE_DAMAGED', `the tar in the archive is damaged: ${how}`);
}
