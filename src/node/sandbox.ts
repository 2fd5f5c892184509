// systemd's sandbox and memory limit, for the scripts that quorate leaves running on machines.
import { isOurs } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';

interface Needs {
  /** Without the prefix CAP_. `most`: all but those that change the kernel or the hardware. */
  readonly capabilities: readonly string[] | 'most';
  /** `state`: only /run and /var. `anywhere`: users choose the directories, or link them to other disks. */
  readonly writes: 'state' | 'anywhere';
  readonly hasNetwork: boolean;
  /** Absent where the page cache of large files would count. */
  readonly memoryMiB?: number;
}

const OF_KERNEL = ['SYS_MODULE', 'SYS_BOOT', 'SYS_TIME', 'SYS_RAWIO', 'NET_ADMIN', 'NET_RAW'];

const READ_ONLY = ['ProtectSystem=full', 'ProtectHome=read-only', 'ProtectKernelTunables=yes'];

const named = (capabilities: readonly string[]): string => capabilities.map((name) => `CAP_${name}`).join(' ');

/** Lines of a unit's section [Service]. They need systemd 232. */
export function sandbox({ capabilities, writes, hasNetwork, memoryMiB }: Needs): string {
  const lines = [
    'NoNewPrivileges=yes',
    `CapabilityBoundingSet=${capabilities === 'most' ? `~${named(OF_KERNEL)}` : named(capabilities)}`,
    ...(writes === 'state' ? READ_ONLY : []),
    ...(hasNetwork ? [] : ['RestrictAddressFamilies=AF_UNIX AF_NETLINK']),
    ...(memoryMiB === undefined ? [] : [`MemoryMax=${memoryMiB}M`]),
  ];
  return lines.map((line) => `${line}\n`).join('');
}

/** Nothing on an adopted host: its scripts read other processes, and SELinux may need a change of privileges. */
export function sandboxIfBuilt(spec: ClusterSpec, needs: Needs): string {
  return isOurs(spec, 'runtime') ? sandbox(needs) : '';
}
