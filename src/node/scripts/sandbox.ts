// systemd's sandbox and memory limit, for the scripts that quorate leaves running on machines.
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';

interface Needs {
  /** Without the prefix CAP_. `most`: all but those that change the kernel or the hardware. */
  readonly capabilities: readonly string[] | 'most';
  /** `state`: only /run and /var. `anywhere`: users choose the directories, or link them to other disks. */
  readonly writes: 'state' | 'anywhere';
  readonly hasNetwork: boolean;
  /** MiB, or a share of the machine's memory. */
  readonly memory: `${number}${'M' | '%'}`;
}

const OF_KERNEL = ['SYS_MODULE', 'SYS_BOOT', 'SYS_TIME', 'SYS_RAWIO', 'NET_ADMIN', 'NET_RAW'];

const READ_ONLY = ['ProtectSystem=full', 'ProtectHome=read-only', 'ProtectKernelTunables=yes'];

const named = (capabilities: readonly string[]): string => capabilities.map((name) => `CAP_${name}`).join(' ');

function boundingSet(capabilities: Needs['capabilities']): string {
  return `CapabilityBoundingSet=${capabilities === 'most' ? `~${named(OF_KERNEL)}` : named(capabilities)}`;
}

/** Lines of a unit's section [Service]. They need systemd 232. */
export function sandbox({ capabilities, writes, hasNetwork, memory }: Needs): string {
  const lines = [
    'NoNewPrivileges=yes',
    boundingSet(capabilities),
    ...(writes === 'state' ? READ_ONLY : []),
    ...(hasNetwork ? [] : ['RestrictAddressFamilies=AF_UNIX AF_NETLINK']),
    `MemoryMax=${memory}`,
  ];
  return lines.map((line) => `${line}\n`).join('');
}

/** On an adopted host, scripts read other users' processes and files, and SELinux may need a change of privileges. */
export function adoptedSandbox(memory: Needs['memory']): string {
  return `${boundingSet('most')}\nMemoryMax=${memory}\n`;
}

/** For a unit that runs in built and in adopted clusters. */
export function sandboxIn(spec: ClusterSpec, needs: Needs): string {
  return isOurs(spec, 'runtime') ? sandbox(needs) : adoptedSandbox(needs.memory);
}
