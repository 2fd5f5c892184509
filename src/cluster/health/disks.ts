// Free space on every file system that a cluster writes to.
import type { Disk } from '../../node/facts.ts';
import type { Observed } from '../observe/observed.ts';
import { type Condition, expectNone, skipped } from './condition.ts';

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

/** etcd needs room for its log, and kubelets of local machines evict pods below 1 GiB. A small /var/log needs less. */
export function leastFreeBytes({ sizeBytes }: Disk): number {
  return Math.min(GIB, sizeBytes / 5);
}

interface FullDisk {
  /** `w1 has 20 MiB left below /var/lib` */
  readonly found: string;
  /** Where to look for large files. */
  readonly directory: string;
}

/** The first full disk of each machine, by its name. */
export function fullDisks({ machines, kube }: Observed): Readonly<Record<string, FullDisk>> {
  const pressed = (kube?.nodes ?? [])
    .filter(({ pressures }) => pressures?.includes('DiskPressure'))
    .map(({ name }) => [name, { found: `the kubelet of ${name} reports DiskPressure`, directory: '/var' }]);
  const full = Object.values(machines).flatMap(({ name, facts }) => {
    const disk = facts?.disks.find((one) => one.freeBytes < leastFreeBytes(one));
    if (disk === undefined) return [];
    const found = `${name} has ${Math.floor(disk.freeBytes / MIB)} MiB left below ${disk.path}`;
    return [[name, { found, directory: disk.mountPoint === '/' ? '/var' : disk.mountPoint }]];
  });
  return Object.fromEntries([...pressed, ...full]);
}

export const disksHaveRoom: Condition = {
  id: 'disks',
  title: 'disks have room',
  check: (_spec, observed) => {
    const seen = Object.values(observed.machines).flatMap(({ name, facts }) => (facts ? [{ name, ...facts }] : []));
    if (seen.length === 0) return skipped('no machine answers');
    const problems = [
      ...Object.values(fullDisks(observed)).map(({ found }) => found),
      ...seen.filter(({ disks }) => disks.length === 0).map(({ name }) => `df does not work on ${name}`),
    ];
    const least = Math.min(...seen.flatMap(({ disks }) => disks.map(({ freeBytes }) => freeBytes)));
    return expectNone(
      problems,
      `${least < GIB ? `${Math.floor(least / MIB)} MiB` : `${Math.floor(least / GIB)} GiB`} at least`,
    );
  },
};
