// Parses the kernel facts of facts.sh: file systems, nftables, sysctls and modules.
import type { Records, Rows } from '../../core/processes/script.ts';
import type { Disk, MachineFacts } from '../../node/facts/facts.ts';
import { AUDIT_LOG_DIR, ETCD_DATA_DIR } from '../../node/paths.ts';

/** A node writes little to these, and starts no container without them. runc needs /tmp for each exec probe. */
export const WORKING_DIRECTORIES: readonly string[] = [
  ...['/run', '/run/containerd', '/tmp'],
  ...['/etc/kubernetes', '/etc/cni/net.d', '/var/lib/cni'],
];

/** Each directory can be a separate file system. So can the backup directory that cluster.yaml names. */
export const DATA_DIRECTORIES: readonly string[] = [
  ...['/var/lib', ETCD_DATA_DIR, '/var/lib/containerd', '/var/lib/kubelet'],
  ...['/var/log', '/var/log/pods', AUDIT_LOG_DIR],
];

type KernelFacts = Pick<
  MachineFacts,
  'disks' | 'unmeasured' | 'tables' | 'alteredTables' | 'unfilteredInterfaces' | 'sysctls' | 'unloadedModules'
>;

export function parseKernelFacts(of: Records): KernelFacts {
  const lines = (kind: string) => of(kind).flatMap(([line]) => (line ? [line] : []));
  const [tables, unmeasured, alteredTables] = [lines('table'), lines('unmeasured'), lines('altered')];
  const unloadedModules = [...new Set(lines('unloaded'))];
  const sysctls = lines('setting').map((line) => line.replaceAll('/', '.').split(':'));
  return {
    disks: parseDisks(of('filesystem')),
    ...(unmeasured.length === 0 ? {} : { unmeasured }),
    // The script ends a complete list with `listed`.
    ...(tables.at(-1) === 'listed' ? { tables: tables.slice(0, -1).map((line) => line.replace(/^table /, '')) } : {}),
    ...(alteredTables.length === 0 ? {} : { alteredTables }),
    ...(lines('unfiltered').length === 0 ? {} : { unfilteredInterfaces: lines('unfiltered') }),
    ...(sysctls.length === 0 ? {} : { sysctls: Object.fromEntries(sysctls) }),
    ...(unloadedModules.length === 0 ? {} : { unloadedModules }),
  };
}

/** The script prints a record for each directory. */
function parseDisks(records: Rows): readonly Disk[] {
  const disks = new Map<string, Disk>();
  for (const [path = '', size, free, mountPoint = '', total, unused, mode, whole] of records) {
    const known = disks.get(mountPoint);
    const disk: Disk = known
      ? { ...known, otherPaths: [...(known.otherPaths ?? []), path] }
      : {
          path,
          mountPoint,
          sizeBytes: Number(size) * 1024,
          freeBytes: Number(free) * 1024,
          ...(Number(total) > 0 ? { inodes: { total: Number(total), free: Number(unused) } } : {}),
          ...(whole && { wholeMountPoint: whole.replaceAll('\\040', ' ') }),
          ...(mode === 'ro' ? { isReadOnly: true } : {}),
        };
    disks.set(mountPoint, disk);
  }
  return [...disks.values()];
}
