// Detects cgroup version, init system and devices of this host.
import { exists, readTextOrUndefined } from '../../core/files/file.ts';

/** How control groups are mounted (cgroups(7)). */
export type CgroupLayout =
  /** One tree with all controllers. */
  | { readonly version: 'v2'; readonly root: string }
  /** One tree for each controller, perhaps with a v2 tree without controllers ("hybrid"). */
  | { readonly version: 'v1'; readonly hierarchies: readonly CgroupHierarchy[] };

interface CgroupHierarchy {
  /**
   * cpuset, memory, …; `systemd` for the named one; `unified` for the v2 tree of a hybrid host; `quorate` for a v2 tree
   * that quorate has mounted.
   */
  readonly name: string;
  readonly path: string;
}

/** Mount source of the cgroup v2 tree that quorate mounts on hosts without one. */
export const CGROUP_MOUNT_SOURCE = 'quorate';

export interface HostFacts {
  readonly cgroup: CgroupLayout;
  /** systemd is PID 1: machines run as its transient units. */
  readonly hasSystemd: boolean;
  /** The kubelet reads the kernel's log, which some containers lack. */
  readonly hasKmsg: boolean;
}

export async function readHostFacts(): Promise<HostFacts> {
  const [mounts, controllers, comm] = await Promise.all(
    ['/proc/self/mounts', '/proc/cgroups', '/proc/1/comm'].map(readTextOrUndefined),
  );
  return {
    cgroup: parseCgroupLayout(mounts ?? '', controllers ?? ''),
    hasSystemd: comm?.trim() === 'systemd' && (await exists('/run/systemd/system')),
    hasKmsg: await exists('/dev/kmsg'),
  };
}

/** Where the v2 tree is mounted. Undefined on hosts with v1 alone. */
export function cgroupV2Root(cgroup: CgroupLayout): string | undefined {
  if (cgroup.version === 'v2') return cgroup.root;
  return cgroup.hierarchies.find(({ name }) => name === 'unified' || name === CGROUP_MOUNT_SOURCE)?.path;
}

/** From /proc/self/mounts and /proc/cgroups. The host has v2 only if no v1 controller is mounted. */
export function parseCgroupLayout(mounts: string, controllers: string): CgroupLayout {
  const enabled = new Set(
    controllers
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => line.split(/\s+/))
      .filter((fields) => fields[3] === '1')
      .map(([name = '']) => name),
  );
  const hierarchies: CgroupHierarchy[] = [];
  let unified: CgroupHierarchy | undefined;
  for (const line of mounts.split('\n')) {
    const [source = '', path = '', type = '', options = ''] = line.split(' ');
    if (type === 'cgroup2')
      unified ??= { name: source === CGROUP_MOUNT_SOURCE ? CGROUP_MOUNT_SOURCE : 'unified', path };
    if (type !== 'cgroup') continue;
    const names = options.split(',');
    const name = names.includes('name=systemd') ? 'systemd' : names.find((option) => enabled.has(option));
    if (name !== undefined && !hierarchies.some((h) => h.path === path)) hierarchies.push({ name, path });
  }
  if (hierarchies.every(({ name }) => name === 'systemd'))
    return { version: 'v2', root: unified?.path ?? '/sys/fs/cgroup' };
  if (unified !== undefined) hierarchies.push(unified);
  return { version: 'v1', hierarchies };
}
