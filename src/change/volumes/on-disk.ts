// The volumes on the disk of a local machine. It needs neither the API nor a running machine.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Fleet } from '../../machines/fleet.ts';
import { KEPT_DIR_NAME, LOCAL_VOLUMES_DIR } from '../../node/paths.ts';

async function entries(directory: string): Promise<readonly string[]> {
  return await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return [];
    throw error;
  });
}

/** The claims as `namespace/name`, also deleted ones whose data is kept. Empty for a host over SSH. */
export async function volumesOnDisk({ provider, spec }: Fleet, name: string): Promise<readonly string[]> {
  const disk = provider?.filesOf?.(spec, name);
  if (disk === undefined) return [];
  const volumes = join(disk, LOCAL_VOLUMES_DIR);
  const store = join(volumes, KEPT_DIR_NAME);
  const kept = await Promise.all((await entries(store)).map((entry) => entries(join(store, entry))));
  // local-path-provisioner names a directory after its volume, namespace and claim.
  const claims = [...(await entries(volumes)), ...kept.flat()].map((entry) => /^pvc-[^_]+_(.+)_(.+)$/.exec(entry));
  return claims.flatMap((match) => (match ? `${match[1]}/${match[2]}` : []));
}
