import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDir } from '../../src/core/files/paths.ts';

export interface CachedBinary {
  readonly name: string;
  readonly version: string;
  readonly path: string;
}

/** Every version of a binary in the artifact cache. Throws if there is none. */
export function cachedBinaries(name: string): readonly CachedBinary[] {
  const folder = join(cacheDir(), 'artifacts', name);
  const found = (existsSync(folder) ? readdirSync(folder) : [])
    .map((version) => ({ name, version, path: join(folder, version, name) }))
    .filter(({ path }) => existsSync(path));
  if (found.length === 0) throw new Error(`${name} is not in the artifact cache. Run: make test`);
  return found;
}
