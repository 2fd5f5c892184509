// A Go module as module proxies serve it: a zip file.
import { createHash } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';

/**
 * Unpacks a module without the `module@version/` prefix, and returns its go.sum hash for the caller to compare. Renames
 * `_go.mod` to go.mod: a module zip cannot contain a nested go.mod.
 */
export async function unpackModule(zip: string, prefix: string, target: string): Promise<string> {
  const { openPromise } = await import('yauzl');
  // yauzl refuses absolute names, and those with `..`.
  const file = await openPromise(zip, { strictFileNames: true });
  try {
    const lines: [string, string][] = [];
    const directories = new Set<string>();
    for await (const entry of file.eachEntry()) {
      const name = entry.fileNameRaw.toString();
      if (!name.startsWith(prefix)) throw new Error(`unexpected name in the zip file: ${name}`);
      const path = name.slice(prefix.length);
      const content = await buffer(await file.openReadStreamPromise(entry));
      lines.push([name, createHash('sha256').update(content).digest('hex')]);
      const place = join(target, dirname(path), basename(path).replace(/^_go\.mod$/, 'go.mod'));
      if (!directories.has(dirname(place))) await mkdir(dirname(place), { recursive: true });
      directories.add(dirname(place));
      await writeFile(place, content);
    }
    return hashOf(lines);
  } finally {
    file.close();
  }
}

/** golang.org/x/mod/sumdb/dirhash, Hash1. */
function hashOf(files: readonly (readonly [name: string, sha256: string])[]): string {
  const hash = createHash('sha256');
  for (const [name, sha256] of [...files].sort(([a], [b]) => (a < b ? -1 : 1))) hash.update(`${sha256}  ${name}\n`);
  return `h1:${hash.digest('base64')}`;
}
