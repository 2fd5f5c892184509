import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';

/** Owner and time of every entry: the same files give the same archive. */
export const TAR_OWNER = { uname: 'root', gname: 'root', mtime: new Date(0) };

export interface TarFile {
  /** Path in the archive, without a leading slash. */
  readonly name: string;
  readonly mode: number;
  readonly content: string | Uint8Array;
}

/** An archive of small files, in the order given. */
export function packFiles(files: readonly TarFile[]): Promise<Uint8Array> {
  const tar = pack();
  for (const { name, mode, content } of files) tar.entry({ ...TAR_OWNER, name, mode }, content);
  tar.finalize();
  return buffer(tar);
}
