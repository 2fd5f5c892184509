// Paths and names of local machines on this host.
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { cacheDir, stateDir } from '../../core/files/paths.ts';

export function clustersDir(): string {
  return join(stateDir(), 'clusters');
}

export function clusterDir(cluster: string): string {
  return join(clustersDir(), cluster);
}

export interface MachineLayout {
  readonly dir: string;
  /** The writable layer of the root file system, and overlayfs' work directory. */
  readonly upper: string;
  readonly work: string;
  /** Mount point of the root, used only in the machine's mount namespace. */
  readonly root: string;
  /** Directories bound into the machine: containerd's snapshots cannot be on an overlay. */
  readonly binds: Readonly<Record<'containerd' | 'kubelet' | 'etcd', string>>;
  /** MachineRecord; exists only if the disk is complete. */
  readonly record: string;
  /** `pid starttime boot-id` of systemd-nspawn. */
  readonly supervisor: string;
  /** Exists from a kill of the running machine until its next start or stop. */
  readonly killed: string;
  readonly console: string;
}

export function machineLayout(cluster: string, machine: string): MachineLayout {
  const dir = join(clusterDir(cluster), 'machines', machine);
  const at = (name: string) => join(dir, name);
  return {
    dir,
    upper: at('upper'),
    work: at('work'),
    root: at('root'),
    binds: { containerd: at('containerd'), kubelet: at('kubelet'), etcd: at('etcd') },
    record: at('machine.json'),
    supervisor: at('supervisor'),
    killed: at('killed'),
    console: at('console.log'),
  };
}

export function rootfsDir(id: string): string {
  return join(cacheDir(), 'rootfs', id);
}

/** The overlay layer of a node image with its binaries. */
export function layerDir(id: string): string {
  return join(cacheDir(), 'layers', id);
}

/** Held while a node image is looked up, made or deleted. */
export function nodeImagesLock(): string {
  return join(cacheDir(), 'layers', 'lock');
}

/** The containerd store of a node image. */
export function imagesStoreDir(id: string): string {
  return join(cacheDir(), 'images-store', id);
}

/** IFNAMSIZ is 16, with the terminating NUL (linux/if.h). */
const MAX_INTERFACE_NAME = 15;
const NSPAWN_VETH_PREFIX = 'vb-';

/**
 * The machine's name on this host: unique, and short enough that systemd-nspawn does not cut its link `vb-<name>`.
 */
export function hostMachineName(cluster: string, machine: string): string {
  const max = MAX_INTERFACE_NAME - NSPAWN_VETH_PREFIX.length;
  const full = `${cluster}-${machine}`;
  return full.length <= max ? full : `${machine.slice(0, 5).replace(/-+$/, '')}-${digest(`${cluster}/${machine}`, 6)}`;
}

/** This host's end of a machine's network. */
export function linkName(cluster: string, machine: string): string {
  return NSPAWN_VETH_PREFIX + hostMachineName(cluster, machine);
}

/** `q-<cluster>`, shortened with a digest if that is too long or taken. */
export function bridgeName(cluster: string, taken: ReadonlySet<string> = new Set()): string {
  const plain = `q-${cluster}`;
  if (plain.length <= MAX_INTERFACE_NAME && !taken.has(plain)) return plain;
  for (let salt = 0; ; salt += 1) {
    const name = `q-${cluster.slice(0, 6).replace(/-+$/, '')}-${digest(`${salt}/${cluster}`, 6)}`;
    if (!taken.has(name)) return name;
  }
}

export function digest(text: string, length = 16): string {
  return createHash('sha256').update(text).digest('hex').slice(0, length);
}
