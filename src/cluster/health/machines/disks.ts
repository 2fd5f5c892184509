// Whether every file system that the cluster writes to has free space.

import { ifPresent } from '../../../core/reading.ts';
import { shellQuote } from '../../../core/text.ts';
import type { Disk, MachineFacts } from '../../../node/facts/facts.ts';
import { MIN_FREE } from '../../../node/thresholds.ts';
import { repairWith } from '../../advice/next-step.ts';
import { type Condition, ok, requireAllMachines } from '../../findings/condition.ts';
import { failing, type SituationRule } from '../../findings/finding.ts';
import { WORKING_DIRECTORIES } from '../../machines/kernel-facts.ts';
import type { Observation } from '../../observed.ts';

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;
/** A single container image can use this many inodes. */
const LEAST_INODES = 10_000;

const holdsData = ({ path }: Disk): boolean => !WORKING_DIRECTORIES.includes(path);

/** etcd needs room for its log, and kubelets of local machines evict pods below 1 GiB. A small /var/log needs less. */
export function minFreeBytes(disk: Disk): number {
  return holdsData(disk) ? Math.min(GIB, disk.sizeBytes / 5) : Math.min(32 * MIB, disk.sizeBytes / 10);
}

export interface FullFileSystem {
  readonly cause: 'space' | 'inodes' | 'read-only';
  readonly mountPoint: string;
  /** The cluster's directories on this file system: /var/lib/etcd. */
  readonly paths: readonly string[];
  /** After the machine's name: `has 20 MiB left below /var/lib/etcd`. */
  readonly what: string;
}

/** The file systems of a machine that are full, nearly full or read-only. */
export function fullFileSystems({ disks }: MachineFacts): readonly FullFileSystem[] {
  return disks.flatMap((disk): FullFileSystem[] => {
    const { path, otherPaths = [], mountPoint, freeBytes, inodes } = disk;
    const about = { mountPoint, paths: [path, ...otherPaths] };
    if (disk.isReadOnly) return [{ ...about, cause: 'read-only', what: `has a read-only file system below ${path}` }];
    if (freeBytes < minFreeBytes(disk))
      return [{ ...about, cause: 'space', what: `has ${Math.floor(freeBytes / MIB)} MiB left below ${path}` }];
    if (inodes !== undefined && inodes.free < Math.min(LEAST_INODES, inodes.total * MIN_FREE.inodes))
      return [{ ...about, cause: 'inodes', what: `has ${inodes.free} inodes left below ${path}` }];
    return [];
  });
}

interface FullDisk {
  readonly machine: string;
  readonly cause: FullFileSystem['cause'];
  /** `w1 has 20 MiB left below /var/lib` */
  readonly found: readonly string[];
  /** Where to look for large files. */
  readonly directory: string;
  /** A twentieth of what is used, in bytes or inodes. What is smaller does not matter. */
  readonly threshold: number;
  /** The options that enlarge it, if it is a tmpfs. */
  readonly remount?: string;
}

/** One entry per machine with full file systems. Cause and directory come from its first full file system. */
function fullDisks({ machines, kube }: Observation): readonly FullDisk[] {
  const full = Object.values(machines).flatMap(({ name, facts }): FullDisk[] => {
    const all = facts ? fullFileSystems(facts) : [];
    const [first] = all;
    if (first === undefined) return [];
    const disk = facts?.disks.find(({ mountPoint }) => mountPoint === first.mountPoint);
    const directory = disk?.wholeMountPoint ?? first.mountPoint;
    const used = first.cause === 'inodes' ? disk?.inodes?.total : disk && disk.sizeBytes - disk.freeBytes;
    const remount = facts && directory === '/run' ? largerRun(facts) : undefined;
    const found = all.map(({ what }) => `${name} ${what}`);
    return [{ machine: name, cause: first.cause, found, directory, threshold: Math.ceil((used ?? 0) / 20), remount }];
  });
  const pressed = (ifPresent(kube)?.nodes ?? [])
    .filter(({ name, pressures }) => pressures?.includes('DiskPressure') && !full.some((one) => one.machine === name))
    .map(({ name }): FullDisk => {
      const found = [`the kubelet of ${name} reports DiskPressure`];
      return { machine: name, cause: 'space', found, directory: '/var', threshold: GIB };
    });
  return [...full, ...pressed];
}

/** Twice its size, and at least the tenth of the memory that Debian gives it. */
function largerRun({ disks, memoryBytes }: MachineFacts): string {
  const { sizeBytes = 0, inodes } = disks.find(({ mountPoint }) => mountPoint === '/run') ?? {};
  const size = `size=${Math.ceil(Math.max(2 * sizeBytes, memoryBytes / 10) / MIB)}m`;
  return inodes && inodes.free < LEAST_INODES ? `${size},nr_inodes=${inodes.total + 10 * LEAST_INODES}` : size;
}

const measured = ({ machines }: Observation) =>
  Object.values(machines).flatMap(({ name, facts }) => (facts ? [{ name, ...facts }] : []));

export const diskSpaceAvailable: Condition = {
  id: 'disks',
  title: 'disks have free space',
  find: (spec, observed) => [
    ...machinesWithFullDisks(spec, observed),
    ...measured(observed).flatMap(({ name, disks, unmeasured = [] }) => [
      ...(disks.length === 0 ? [failing('disks', `df does not work on ${name}`, [name])] : []),
      ...unmeasured.map((why) => failing('disks', `df fails on ${name} for ${why}`, [name])),
    ]),
  ],
  summarize: (spec, observed) => {
    const free = measured(observed).flatMap(({ disks }) => disks.filter(holdsData).map(({ freeBytes }) => freeBytes));
    const least = Math.min(...free);
    const room = least < GIB ? `${Math.floor(least / MIB)} MiB` : `${Math.floor(least / GIB)} GiB`;
    return requireAllMachines(spec.machines, observed, ok(`at least ${room} free`));
  },
};

const machinesWithFullDisks: SituationRule = (_spec, observed) =>
  fullDisks(observed).map(({ machine, cause, found, directory, threshold, remount }) => {
    const about = {
      id: 'disk-nearly-full',
      layer: 'host',
      found,
      where: machine,
      fails: 'disks',
      subject: 'full',
      detail: found.join('; '),
    } as const;
    const exec = `quorate machine exec ${machine} --`;
    if (cause === 'read-only') {
      const does = "shows the disk's errors; the runbook has the next steps";
      return {
        ...about,
        title: `a disk of ${machine} is read-only`,
        kind: 'inspect',
        does,
        command: `${exec} journalctl -k -p warning`,
      };
    }
    const unit =
      cause === 'inodes' ? `--inodes --threshold=${threshold}` : `-ah --threshold=${Math.ceil(threshold / 1024 ** 2)}M`;
    const du = `${exec} du -x ${unit} ${shellQuote(directory)}`;
    if (remount !== undefined) {
      const does = `enlarges it until the next boot. It is in memory, so find what fills it: ${du}`;
      const step = repairWith(`${exec} mount -o remount,${remount} ${directory}`, does);
      return { ...about, title: `${directory} is full on ${machine}`, ...step };
    }
    return {
      ...about,
      title: cause === 'inodes' ? `a disk of ${machine} has no inodes left` : `the disk of ${machine} is full`,
      kind: 'inspect',
      does: 'shows what uses the space; the runbook lists what is safe to delete',
      command: du,
    };
  });
