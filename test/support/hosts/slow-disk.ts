// Throttles the writes of a host's processes to its disk.
import { readdir, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { exists } from '../../../src/core/files/file.ts';
import type { Mend } from '../faults/link-faults.ts';
import type { Rack } from './rack.ts';

/** A write takes a third of a second. */
const WRITES_PER_SECOND = 3;
const V1_LIMIT = 'blkio.throttle.write_iops_device';

/** The fault also ends when the host stops. */
export async function slowDisk(rack: Rack, name: string): Promise<Mend> {
  const { stdout: device } = await execa('mountpoint', ['--fs-devno', rack.disk(name).path]);
  const files = (await Promise.all((await rack.cgroups(name)).map(limitFiles))).flat();
  if (files.length === 0) throw new Error(`no cgroup of ${name} has the io or blkio controller`);
  const limit = async (v1: string, v2: string) => {
    for (const file of files)
      await writeFile(file, `${device} ${basename(file) === V1_LIMIT ? v1 : v2}`).catch(async (error: unknown) => {
        if (await exists(file)) throw error;
      });
  };
  await limit(String(WRITES_PER_SECOND), `wiops=${WRITES_PER_SECOND}`);
  return () => limit('0', 'wiops=max');
}

/** In cgroup v1, a limit does not cover the groups below. */
async function limitFiles(group: string): Promise<readonly string[]> {
  if (await exists(join(group, 'io.max'))) return [join(group, 'io.max')];
  if (!(await exists(join(group, V1_LIMIT)))) return [];
  const entries = await readdir(group, { recursive: true });
  return entries.filter((entry) => basename(entry) === V1_LIMIT).map((entry) => join(group, entry));
}
