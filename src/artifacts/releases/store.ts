// Caches the component versions that a release's kubeadm names, for example in releases/v1.36.8.json. A release
// never changes, so a file is written once.
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { writeAtomic } from '../../core/files/atomic-file.ts';
import { cacheDir } from '../../core/files/paths.ts';
import { mapDiskFullError } from '../cache.ts';

const schema = z.object({
  etcd: z.string().regex(/^v\d+\.\d+\.\d+$/),
  coredns: z.string().regex(/^v\d+\.\d+\.\d+$/),
  pause: z.string().regex(/^\d+\.\d+(?:\.\d+)?$/),
});
/** The components that kubeadm names. */
export type KubeadmVersions = Readonly<z.infer<typeof schema>>;

const read = new Map<string, KubeadmVersions>();

function directory(): string {
  return join(cacheDir(), 'releases');
}

const pathOf = (version: string) => join(directory(), `${version}.json`);

/** Synchronous, because the render functions need it. Undefined for a release that this host has not stored. */
export function cachedKubeadmVersions(version: string): KubeadmVersions | undefined {
  const path = pathOf(version);
  const known = read.get(path);
  if (known !== undefined) return known;
  try {
    const parts = schema.parse(JSON.parse(readFileSync(path, 'utf8')));
    read.set(path, parts);
    return parts;
  } catch {
    return undefined;
  }
}

/** Throws DISK_FULL. */
export async function storeKubeadmVersions(version: string, parts: KubeadmVersions): Promise<void> {
  const path = pathOf(version);
  await mapDiskFullError(path, async () => {
    await mkdir(directory(), { recursive: true });
    await writeAtomic(path, `${JSON.stringify(schema.parse(parts))}\n`, 0o644);
  });
}

/** Releases whose component versions are stored. */
export function discoveredReleases(): readonly string[] {
  try {
    return readdirSync(directory()).flatMap((name) => /^(v\d+\.\d+\.\d+)\.json$/.exec(name)?.[1] ?? []);
  } catch {
    return [];
  }
}
