// A disk that several hosts of a rack mount at once. They share a kernel, so ext4 behaves like a cluster file system.
import { chmod, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { silentContext } from '../../../src/core/context.ts';
import { DEADLINE_MS } from '../wait.ts';
import { LoopDisk } from './loop-disk.ts';
import type { Rack } from './rack.ts';

const MOUNT_POINT = '/mnt/shared';
/** On the hosts, until their next boot. Anybody can write there. */
export const SHARED_DIRECTORY = `${MOUNT_POINT}/data`;
const ATTACH = `rm -f /dev/shared; mknod /dev/shared b "$1" "$2"; mkdir -p ${MOUNT_POINT}; mount -t ext4 /dev/shared ${MOUNT_POINT}`;
const DETACH = `! mountpoint -q ${MOUNT_POINT} || umount --lazy ${MOUNT_POINT}`;

export interface SharedDisk {
  /** SHARED_DIRECTORY, as this host sees it. */
  readonly directory: string;
  remove(): Promise<void>;
}

export async function attachSharedDisk(rack: Rack, names: readonly string[]): Promise<SharedDisk> {
  const run = (name: string, script: string, ...args: readonly string[]) =>
    rack.console(name).exec(silentContext(), ['sh', '-ec', script, 'shared-disk', ...args], { timeoutMs: DEADLINE_MS });
  const disk = new LoopDisk(`${dirname(rack.disk('cp1').path)}-shared`, { hasWriteCache: true });
  const remove = async () => {
    for (const name of names) if (await rack.isOn(name)) await run(name, DETACH);
    await disk.remove();
  };
  await remove();
  await disk.format();
  const directory = join(disk.path, 'data');
  await mkdir(directory);
  await chmod(directory, 0o777);
  const { stdout: device } = await execa('stat', ['--format', '%Hd %Ld', disk.path]);
  for (const name of names) await run(name, ATTACH, ...device.split(' '));
  return { directory, remove };
}
