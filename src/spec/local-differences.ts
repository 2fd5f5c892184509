// Everything that quorate does differently for a local machine than for a host over SSH. All other code is the same for
// both. docs/reference/machines.md shows this table.
import type { MachineSpec } from './types.ts';

interface LocalDifference {
  readonly local: string;
  readonly ssh: string;
  readonly reason: string;
}

export const LOCAL_DIFFERENCES = {
  power: {
    local: 'quorate creates, boots and deletes the machine',
    ssh: 'quorate installs on the host, and removes what it installed',
    reason: 'quorate does not own a host, and switches it on only through a fence device',
  },
  software: {
    local: 'a new machine starts with packages, binaries and images on its disk',
    ssh: 'quorate installs them, as it does for any later change of a local machine, and stages binaries before a drain',
    reason: 'machines share one copy, and start faster',
  },
  kernel: {
    local: 'this host loads the same kernel modules, and saves and restores the same kernel settings',
    ssh: 'the host does that itself',
    reason: "containers share this host's kernel, and cannot load modules",
  },
  disk: {
    local: 'the kubelet evicts pods below 1 GiB of free space, and deletes no unused images',
    ssh: "the kubelet has upstream's thresholds, in percent of the disk",
    reason: "this host's disk may be 90 % full of other files",
  },
  sync: {
    local: 'quorate syncs single files, so a power cut of this host can undo the last seconds of a change',
    ssh: "quorate also syncs the host's file systems after each step",
    reason: 'a sync of the shared disk waits for the writes of all other programs',
  },
  sshd: {
    local: 'sshd is off',
    ssh: 'quorate sets the OOM policy of sshd',
    reason: 'quorate enters a container directly',
  },
  apparmor: {
    local: 'pods have no AppArmor profile',
    ssh: "quorate replaces containerd's AppArmor profile on kernels that stack profiles",
    reason: "containers share this host's kernel, and cannot load profiles",
  },
  checks: {
    local: '`quorate doctor` checks CPU, memory, disk and kernel once, on this host',
    ssh: 'it checks them on every host',
    reason: 'all local machines share these resources',
  },
  clock: {
    local: 'drills that set the clock are skipped',
    ssh: 'they run',
    reason: "containers share this host's clock",
  },
} as const satisfies Record<string, LocalDifference>;

/** True for a local machine. The topic ties each special case to its row above. */
export function differsIn(_topic: keyof typeof LOCAL_DIFFERENCES, { driver }: Pick<MachineSpec, 'driver'>): boolean {
  return driver === 'local';
}
