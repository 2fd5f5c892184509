// The contents of spec.hostFiles on the operator's host.

import { createHash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { messageOf } from '../../core/errors.ts';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { readUserFile } from '../../core/files/user-file.ts';
import type { HostFile } from '../../spec/settings/host-settings.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { entryPath } from './files.ts';

export type HostFileContent = { readonly bytes: Uint8Array; readonly sha256: string } | { readonly problem: string };

/** By the index of the entry. It is a Map, so that JSON output never includes contents or digests. */
export type HostFileContents = ReadonlyMap<number, HostFileContent>;

export async function readHostFiles(spec: ClusterSpec): Promise<HostFileContents> {
  const contents = await Promise.all((spec.hostFiles ?? []).map((entry) => readContent(spec, entry)));
  return new Map(contents.entries());
}

async function readContent(spec: ClusterSpec, { content, source }: HostFile): Promise<HostFileContent> {
  if (content !== undefined) return withDigest(Buffer.from(content));
  if (source === undefined) return { problem: 'this copy of cluster.yaml omits the content' };
  return readHostFileSource(entryPath(spec, source));
}

export async function readHostFileSource(path: string): Promise<HostFileContent> {
  try {
    const info = await stat(path);
    if (!info.isFile()) return { problem: `${path} is not a regular file` };
    return withDigest(await readUserFile(path, FILE_LIMITS.hostFile));
  } catch (error) {
    const why = (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'there is no such file' : messageOf(error);
    return { problem: `cannot read ${path}: ${why}` };
  }
}

function withDigest(bytes: Uint8Array): HostFileContent {
  return { bytes, sha256: createHash('sha256').update(bytes).digest('hex') };
}
