// Resources and system of each machine. Local machines share this host, which has its own checks.

import { ARCHITECTURES, goArch } from '../../artifacts/platform.ts';
import { minFreeBytes } from '../../cluster/health/machines/disks.ts';
import { clocksOf, HOST_CLOCK_FIX, hostClockProblem } from '../../cluster/machines/clocks.ts';
import { findByName } from '../../core/per-object.ts';
import { bytes, count } from '../../core/terminal/format.ts';
import { describeUnsupported, distributionOf } from '../../machines/packages/distribution.ts';
import { MEMORY_LIMITS } from '../../node/control-plane/memory-limits.ts';
import type { Disk } from '../../node/facts/facts.ts';
import { MAX_CLOCK_SKEW_MS } from '../../node/thresholds.ts';
import { MIN_CONTROL_PLANE_MEMORY_BYTES, MIN_MEMORY_BYTES } from '../../spec/checks/machines.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../../spec/types.ts';
import { parseQuantity } from '../../spec/upstream/kinds.ts';
import { P99_LIMIT_MS } from '../host/disk-latency.ts';
import { hasNoWorkers, INSUFFICIENT_CPU_FOR_DNS } from '../host/resources.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
  unlessJoined,
} from './types.ts';

const GIB = 1024 ** 3;
/** Binaries and images need 2 GB on a node. Below 10 % of free space, the kubelet evicts pods. */
const LEAST_DISK_BYTES = 2 * GIB;
const RECOMMENDED_DISK_BYTES = 5 * GIB;
const IMAGE_PATHS = ['/var/lib', '/var/lib/containerd'];
/** Samples needed for a 99th percentile. A plan measures fewer. */
const SURE_WRITES = 500;
/** kube-proxy's nftables mode (kubernetes.io, "Virtual IPs and Service Proxies"). */
const LEAST_KERNEL = [5, 13] as const;

type Wrong = Omit<MachineProblem, 'machine'>;

export function eachHost(
  id: string,
  title: string,
  findProblem: (seen: ReachableMachine, input: MachineCheckInput) => Wrong | undefined,
): MachineCheck {
  return {
    id,
    title,
    find: (input) =>
      reachableMachines(input)
        .filter(({ machine }) => !differsIn('checks', machine))
        .flatMap((seen) => {
          const wrong = findProblem(seen, input);
          return wrong === undefined ? [] : [{ machine: seen.machine.name, ...wrong }];
        }),
  };
}

const isHeavy = ({ role }: MachineSpec) => role === 'control-plane' || role === 'etcd';

export const machineCpuCheck = eachHost(
  'machine-cpu',
  'every machine has enough CPU cores for its role',
  (seen, input) => {
    const { machine, facts } = seen;
    if (!isHeavy(machine) || facts.cpus >= 2) return undefined;
    const what = `has ${count(facts.cpus, 'CPU core')}; a ${machine.role} machine needs 2`;
    const fix = `give ${machine.name} another core, or move its role to a larger host`;
    const isLarger = (other: ReachableMachine) => isNode(other.machine) && other.facts.cpus >= 2;
    if (!isNode(machine) || !hasNoWorkers(input.spec) || reachableMachines(input).some(isLarger))
      return { state: 'warning', what, fix };
    return { state: unlessJoined(seen), what: `${what}: ${INSUFFICIENT_CPU_FOR_DNS}`, fix };
  },
);

export const machineMemoryCheck = eachHost(
  'machine-memory',
  'every machine has enough memory for its role',
  (seen, { spec }) => {
    const { machine, facts } = seen;
    const wanted = machine.role === 'control-plane' ? MIN_CONTROL_PLANE_MEMORY_BYTES : MIN_MEMORY_BYTES;
    // A machine with 2 GiB reports less, because the kernel keeps some.
    if (facts.memoryBytes >= wanted * 0.9) return limitAboveMemory(seen, spec);
    return {
      state: facts.memoryBytes < wanted / 2 ? unlessJoined(seen) : 'warning',
      what: `has ${bytes(facts.memoryBytes)} of memory; a ${machine.role} machine needs ${bytes(wanted)}`,
      fix: `give ${machine.name} more memory, or move its role to a larger host`,
    };
  },
);

function limitAboveMemory({ machine, facts }: ReachableMachine, spec: ClusterSpec): Wrong | undefined {
  const section = Object.values(MEMORY_LIMITS)
    .map(({ section }) => section)
    .find((name) => (parseQuantity(spec[name]?.memoryLimit) ?? 0) > facts.memoryBytes);
  if (machine.role !== 'control-plane' || section === undefined) return undefined;
  return {
    state: 'warning',
    what: `has ${bytes(facts.memoryBytes)} of memory, so ${section}.memoryLimit ${spec[section]?.memoryLimit} does not protect it`,
    fix: `lower spec.${section}.memoryLimit in cluster.yaml, or give ${machine.name} more memory`,
  };
}

export const machineDiskCheck = eachHost('machine-disk', 'every machine has disk space', (seen) => {
  const { machine, facts, isNew } = seen;
  const hasImages = ({ path }: Disk) => isNode(machine) && IMAGE_PATHS.includes(path);
  const wanted = (disk: Disk) => (isNew && hasImages(disk) ? RECOMMENDED_DISK_BYTES : minFreeBytes(disk));
  const disk = facts.disks.find((one) => one.freeBytes < wanted(one));
  if (disk === undefined) return undefined;
  return {
    state: hasImages(disk) && disk.freeBytes < LEAST_DISK_BYTES ? unlessJoined(seen) : 'warning',
    what: `has ${bytes(disk.freeBytes)} free in ${disk.path}; it needs ${bytes(wanted(disk))}`,
    fix: `find large directories: quorate machine exec ${machine.name} -- du -xhd2 ${disk.mountPoint} | sort -h`,
  };
});

export const machineDiskLatencyCheck = eachHost(
  'machine-disk-latency',
  'the etcd disks are fast enough',
  ({ machine, inspection }, { spec }) => {
    const disk = inspection?.disk;
    if (disk === undefined || !etcdMachines(spec).some(({ name }) => name === machine.name)) return undefined;
    // With few samples, the 99th percentile is unreliable.
    const isSure = disk.writes >= SURE_WRITES;
    const ms = isSure ? disk.p99Ms : disk.p50Ms;
    if (ms <= P99_LIMIT_MS) return undefined;
    return {
      state: 'warning',
      what: `takes ${ms.toFixed(0)} ms to write to its disk (${isSure ? '99th percentile' : 'median'} of ${disk.writes} writes); etcd needs less than ${P99_LIMIT_MS} ms; slower disks cause leader elections`,
      fix: `put /var/lib/etcd of ${machine.name} on an SSD; other writers: iostat -x 1`,
    };
  },
);

export const machineClockCheck = eachHost(
  'machine-clock',
  'the clocks of all machines agree',
  ({ machine, facts }, { observed }) => {
    const { offsetMs, skews } = clocksOf(observed);
    const skew = findByName(skews, machine.name)?.skewMs ?? 0;
    if (Math.abs(skew) > MAX_CLOCK_SKEW_MS)
      return {
        state: 'warning',
        what: `has a clock that is ${Math.abs(skew / 1000).toFixed(1)} s ${skew < 0 ? 'behind' : 'ahead of'} ${offsetMs === 0 ? "this host's" : "the other machines'"}`,
        fix: { command: `${distributionOf(facts.os).installHint(['chrony'])} && chronyc makestep` },
      };
    const own = hostClockProblem(observed);
    return own === undefined
      ? undefined
      : { state: 'warning', what: `disagrees with this host: ${own}`, fix: HOST_CLOCK_FIX };
  },
);

export const machineSystemCheck = eachHost(
  'machine-system',
  'every machine has a supported system',
  (seen, { spec }) => {
    const { machine, facts, inspection } = seen;
    const missing = inspection?.missing ?? [];
    // An adopted cluster brings its own binaries and kube-proxy settings.
    if (!isOurs(spec, 'kubelet')) {
      const fix = `install and upgrade the packages of ${machine.name} by hand`;
      return missing.includes('apt-get') ? { state: 'warning', what: 'lacks apt-get', fix } : undefined;
    }
    if (distributionOf(facts.os).packages === undefined) {
      const fix = `install Debian or Ubuntu on ${machine.name}; or build the cluster with kubeadm, and run: quorate adopt`;
      return { state: unlessJoined(seen), what: describeUnsupported(facts.os), fix };
    }
    if (!['', goArch(), ...ARCHITECTURES].includes(facts.arch)) {
      const what = `is ${facts.arch}, for which quorate has no binaries`;
      return { state: unlessJoined(seen), what, fix: `use a machine with ${ARCHITECTURES.join(' or ')}` };
    }
    if (isNode(machine) && isKernelBefore(facts.kernel, LEAST_KERNEL)) {
      const what = `runs Linux ${facts.kernel}; kube-proxy needs ${LEAST_KERNEL.join('.')} or later`;
      return { state: unlessJoined(seen), what, fix: `upgrade ${machine.name} to a current Debian or Ubuntu` };
    }
    if (missing.length === 0) return undefined;
    const what = `lacks ${missing.join(', ')}`;
    return { state: unlessJoined(seen), what, fix: `install Debian or Ubuntu with its own kernel on ${machine.name}` };
  },
);

function isKernelBefore(kernel: string, version: readonly [number, number]): boolean {
  const [major = 0, minor = 0] = kernel.split('.').map(Number.parseFloat);
  if (!Number.isFinite(major) || major === 0) return false;
  return major < version[0] || (major === version[0] && minor < version[1]);
}
