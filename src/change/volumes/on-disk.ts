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
  // A lost or moved volume has a placeholder file instead of a directory.
  return found.filter((one) => !one.isFile() || one.name === MOVED_MARK_NAME).map(({ name }) => name);
}

export interface VolumeOnDisk {
  /** The PersistentVolume's name. */
  readonly name: string;
  /** `namespace/name` */
  readonly claim: string;
  /** Its claim was deleted. */
  readonly isKept: boolean;
}

/**
 * Empty for a host over SSH. The old copy of a volume that has moved, say from w1 to w2, is left out: deleting the disk
 * of w1 loses none of that data.
 */
export async function volumesOnDisk({ provider, spec }: Fleet, name: string): Promise<readonly VolumeOnDisk[]> {
  const disk = provider?.filesOf?.(spec, name);
  if (disk === undefined) return [];
  const volumes = join(disk, LOCAL_VOLUMES_DIR);
  const store = join(volumes, KEPT_DIR_NAME);
  const kept = await Promise.all((await entries(store)).map((entry) => entries(join(store, entry))));
  const deleted = kept.filter((one) => !one.includes(MOVED_MARK_NAME)).flat();
  return [...named(await entries(volumes), false), ...named(deleted, true)];
}

/** local-path-provisioner names a directory after its volume, namespace and claim. */
function named(directories: readonly string[], isKept: boolean): readonly VolumeOnDisk[] {
  return directories.flatMap((directory) => {
    const [, name, namespace, claim] = /^(pvc-[^_]+)_(.+)_(.+)$/.exec(directory) ?? [];
    return name === undefined ? [] : { name, claim: `${namespace}/${claim}`, isKept };
  });
}
