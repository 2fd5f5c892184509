import type { Disk } from '../../../src/node/facts/facts.ts';

/** A root file system of 100 GiB. */
export function rootDisk(freeBytes: number): Disk {
  return { path: '/var/lib', mountPoint: '/', sizeBytes: 100 * 1024 ** 3, freeBytes };
}
