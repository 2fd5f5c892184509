// An ext4 on a loop device, which can freeze, hang, return errors, and lose what was not synced.
import { mkdir, open, rm, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { execa } from 'execa';
import { exists } from '../../../src/core/files/file.ts';
import { until } from '../wait.ts';

/** The image is sparse. */
const SIZE = '40G';
/** Stops a file system without a flush. */
export const SHUT_DOWN = ['xfs_io', '-x', '-c', 'shutdown'] as const;

export interface DiskOptions {
  /** Like a controller with a battery: a synced write survives a power cut, but does not wait for this host's disk. */
  readonly hasWriteCache?: boolean;
  /** The image lies on a second loop disk, which `hang` needs. */
  readonly canHang?: boolean;
}

export class LoopDisk {
  /** The mount point. */
  readonly path: string;
  readonly #image: string;
  readonly #mountOptions: string;
  readonly #below: LoopDisk | undefined;

  constructor(path: string, { hasWriteCache = false, canHang = false }: DiskOptions = {}) {
    this.path = path;
    this.#below = canHang ? new LoopDisk(`${path}-below`, { hasWriteCache }) : undefined;
    this.#image = canHang ? `${path}-below/disk.img` : `${path}.img`;
    this.#mountOptions = `loop,noinit_itable,${hasWriteCache ? 'nobarrier' : 'barrier'}`;
  }

  /** Makes an empty file system in place of an earlier one, and mounts it. */
  async format(): Promise<void> {
    await this.remove();
    await this.#below?.format();
    await mkdir(dirname(this.#image), { recursive: true });
    await makeImage(this.#image);
    await this.mount();
  }

  /** After a power cut, this replays the journal. */
  async mount(): Promise<void> {
    if (await this.isMounted()) return;
    await mkdir(this.path, { recursive: true });
    await execa('mount', ['-o', this.#mountOptions, this.#image, this.path]);
  }

  /** As for a snapshot: the kernel syncs the file system, and holds later writes until `resume`. */
  freeze(): Promise<void> {
    return this.#onOwnMount('fsfreeze', '--freeze');
  }

  /** The device finishes no request until `resume`. */
  async hang(): Promise<void> {
    if (this.#below === undefined) throw new Error(`${this.path} lacks the option canHang`);
    await this.#below.freeze();
  }

  async resume(): Promise<void> {
    await this.#below?.resume();
    await this.#onOwnMount('fsfreeze', '--unfreeze').catch((error: unknown) => {
      // It was not frozen.
      if (!String(error).includes('Invalid argument')) throw error;
    });
  }

  /** Drops unsynced data and the journal's open transaction. Reads and writes fail until the next mount. */
  async fail(): Promise<void> {
    // The shutdown writes to the device.
    await this.#below?.resume();
    await this.#onOwnMount(...SHUT_DOWN);
    // A process that waits for a frozen disk cannot be killed.
    await this.resume();
  }

  /** No process may use the disk. */
  async powerCycle(): Promise<void> {
    await this.fail();
    await this.unmount();
    await this.mount();
  }

  async unmount(): Promise<void> {
    if (await this.isMounted()) await execa('umount', ['--lazy', this.path]);
    // This also removes the copies of the mount in other mount namespaces.
    if (await exists(this.path)) await rmdir(this.path);
    await until(`nothing uses ${this.#image}`, async () => (await loopDevicesOf(this.#image)).length === 0);
  }

  async remove(): Promise<void> {
    if (await this.isMounted()) await this.fail();
    await this.unmount();
    await rm(this.#image, { force: true });
    await this.#below?.remove();
  }

  async isMounted(): Promise<boolean> {
    const { stdout } = await execa('findmnt', ['-nro', 'MAJ:MIN', '--mountpoint', this.path], { reject: false });
    return (await loopDevicesOf(this.#image)).includes(stdout);
  }

  #onOwnMount(program: string, ...args: readonly string[]): Promise<void> {
    return onLoopMount(this.#image, this.path, program, ...args);
  }
}

export async function makeImage(image: string): Promise<void> {
  await execa('install', ['-m', '600', '/dev/null', image]);
  await execa('mkfs.ext4', ['-qF', '-E', 'lazy_itable_init=1,lazy_journal_init=1', image, SIZE]);
}

/** As MAJOR:MINOR. */
export async function loopDevicesOf(image: string): Promise<readonly string[]> {
  const { stdout } = await execa('losetup', ['--noheadings', '--output', 'MAJ:MIN', '--associated', image]);
  return stdout.split(/\s+/).filter(Boolean);
}

/** On any other path than a mount of the image, these commands would stop this host's own disk. */
export async function onLoopMount(
  image: string,
  path: string,
  program: string,
  ...args: readonly string[]
): Promise<void> {
  // The proof and the command use one open directory, which no unmount can replace between them.
  const directory = await open(path);
  try {
    const pinned = `/proc/${process.pid}/fd/${directory.fd}/.`;
    const { stdout: device } = await execa('stat', ['--format', '%Hd:%Ld', pinned]);
    if (!(await loopDevicesOf(image)).includes(device)) throw new Error(`${path} is not the loop mount of ${image}`);
    await execa(program, [...args, pinned], { env: { LC_ALL: 'C' } });
  } finally {
    await directory.close();
  }
}
