// The volumes on the disk of a local machine. It needs neither the API nor a running machine.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Fleet } from '../../machines/fleet.ts';
import { KEPT_DIR_NAME, LOCAL_VOLUMES_DIR, MOVED_MARK_NAME } from '../../node/paths.ts';

async function entries(directory: string): Promise<readonly string[]> {
  const found = await readdir(directory, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return [];
    throw error;
  });
  // A file holds the place of a volume that is lost, or has moved.
  return found.filter((one) => !one.isFile() || one.name === MOVED_MARK_NAME).map(({ name }) => name);
}

/**
 * The claims as `namespace/name`, also deleted ones whose data is kept. Empty for a host over SSH. What a moved volume
 * has left behind outlives the disk. `moving`: volumes that will have moved.
 */
export async function volumesOnDisk(
  { provider, spec }: Fleet,
  name: string,
  moving: readonly string[] = [],
): Promise<readonly string[]> {
  const disk = provider?.filesOf?.(spec, name);
  if (disk === undefined) return [];
  const volumes = join(disk, LOCAL_VOLUMES_DIR);
  const store = join(volumes, KEPT_DIR_NAME);
  const kept = await Promise.all((await entries(store)).map((entry) => entries(join(store, entry))));
  // local-path-provisioner names a directory after its volume, namespace and claim.
  const names = [...(await entries(volumes)), ...kept.filter((one) => !one.includes(MOVED_MARK_NAME)).flat()];
  return names.flatMap((entry) => {
    const [, volume, namespace, claim] = /^(pvc-[^_]+)_(.+)_(.+)$/.exec(entry) ?? [];
    return volume === undefined || moving.includes(volume) ? [] : `${namespace}/${claim}`;
  });
}
