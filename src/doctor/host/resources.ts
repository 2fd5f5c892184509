import { cacheDir, stateDir } from '../../core/files/paths.ts';
import { bytes, count } from '../../core/terminal/format.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { hostsClusterMachines } from './networks.ts';
import { failed, type HostCheck, ok, skipped, unchecked, warning } from './types.ts';

const GIB = 1024 ** 3;
/** Estimates for idle machines, as in docs/get-started/requirements.md. */
const CONTROL_PLANE_BYTES = 1.2 * GIB;
const WORKER_BYTES = 0.3 * GIB;
/** One machine for everything: 0.46 GB when idle, since its API server has no other clients. */
const SINGLE_BYTES = 0.7 * GIB;
/** For the host itself. */
const HOST_RESERVE_BYTES = 0.5 * GIB;

/** Cilium's agent on a node without workloads. */
const CILIUM_BYTES = 0.2 * GIB;

/** For an idle cluster, in bytes. */
export function requiredMemory(spec: ClusterSpec): number {
  const agents = spec.networking.cni === 'cilium' ? spec.machines.filter(isNode).length * CILIUM_BYTES : 0;
  if (spec.machines.length === 1) return SINGLE_BYTES + HOST_RESERVE_BYTES + agents;
  return spec.machines.reduce(
    (sum, { role }) => sum + (role === 'control-plane' || role === 'etcd' ? CONTROL_PLANE_BYTES : WORKER_BYTES),
    HOST_RESERVE_BYTES + agents,
  );
}

export const memoryCheck: HostCheck = {
  id: 'memory',
  title: 'there is enough memory for all machines',
  onlyLocal: true,
  run: async (_ctx, { host, spec }) => {
    const info = (await host.read('/proc/meminfo')) ?? '';
    const field = (name: string) =>
      Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(info)?.[1] ?? Number.NaN) * 1024;
    const [total, available, need] = [field('MemTotal'), field('MemAvailable'), requiredMemory(spec)];
    if (Number.isNaN(total + available)) return unchecked('/proc/meminfo has no value');
    const evidence = `${bytes(available)} available of ${bytes(total)}; ${bytes(need)} needed for ${count(spec.machines.length, 'machine')}`;
    if (total < need) return failed(evidence, fewerMachines(spec) ?? 'use a host with more memory');
    if (available < need) {
      const fewer = fewerMachines(spec);
      return warning(evidence, `stop other programs${fewer === undefined ? '' : `, or ${fewer}`}`);
    }
    return ok(evidence);
  },
};

/** Suggests a single-machine cluster instead of the demo or the cluster file. */
function fewerMachines({ file, machines }: ClusterSpec): string | undefined {
  if (machines.length === 1) return undefined;
  const command = file === undefined ? 'quorate up --single' : 'quorate init --single -f single.yaml';
  return `use one machine for everything: ${command}`;
}

/** For etcd's data, logs and containers. Machines share their root file systems. */
const MACHINE_DISK_BYTES = 1 * GIB;
/** An estimate: 6 GB for Go's build cache, 3.6 GB for module sources, and 1 GB for finished artifacts. */
const SOURCE_BUILD_BYTES = 11 * GIB;
const MACHINE_IMAGE_BYTES = 3 * GIB;

export const diskCheck: HostCheck = {
  id: 'disk',
  title: 'there is enough disk space for all machines',
  onlyLocal: true,
  run: async (_ctx, { host, spec }) => {
    const need = spec.machines.length * MACHINE_DISK_BYTES + MACHINE_IMAGE_BYTES;
    return compareSpace(await host.freeBytes(stateDir()), need, stateDir(), 'QUORATE_STATE_DIR');
  },
};

/** Mostly for Go's build cache, if artifacts are built from source. */
export const cacheDiskCheck: HostCheck = {
  id: 'cache-disk',
  title: 'there is enough disk space for artifacts',
  run: async (_ctx, { host }) => {
    const free = await host.freeBytes(cacheDir());
    const finding = compareSpace(free, SOURCE_BUILD_BYTES, cacheDir(), 'QUORATE_CACHE_DIR');
    // Downloads need much less.
    return finding.state === 'failed' && free > 2 * GIB ? { ...finding, state: 'warning' } : finding;
  },
};

function compareSpace(free: number, need: number, path: string, variable: string) {
  const evidence = `${bytes(free)} free for ${path}, ${bytes(need)} needed`;
  if (free >= need) return ok(evidence);
  return failed(evidence, `free some space, or use another disk: export ${variable}=/path/on/a/larger/disk`);
}

/** A control plane's own pods request 950m, and CoreDNS 100m. */
export const INSUFFICIENT_CPU_FOR_DNS = 'without a worker, CoreDNS finds no node with enough CPU';
export const hasNoWorkers = ({ machines }: ClusterSpec): boolean => !machines.some(({ role }) => role === 'worker');

/** Three API servers that start together use every core. */
export const cpuCheck: HostCheck = {
  id: 'cpu',
  title: 'there are enough CPU cores',
  onlyLocal: true,
  run: async (_ctx, { host, spec }) => {
    const cores = (await host.read('/proc/cpuinfo'))?.match(/^processor\s*:/gm)?.length ?? 0;
    if (cores === 0) return unchecked('/proc/cpuinfo has no value');
    const evidence = `${count(cores, 'core')} for ${count(spec.machines.length, 'machine')}`;
    if (cores < 2 && hasNoWorkers(spec))
      return failed(`${evidence}: ${INSUFFICIENT_CPU_FOR_DNS}`, 'use a host with two cores');
    return cores >= 2
      ? ok(evidence)
      : warning(evidence, 'use a host with at least two cores; otherwise leader leases expire under load');
  },
};

/** Swapping makes etcd miss its deadlines. */
export const swapCheck: HostCheck = {
  id: 'swap',
  title: 'swap is off on this host',
  onlyLinux: true,
  run: async (ctx, { host, spec }) => {
    if (!(await hostsClusterMachines(ctx, host, spec))) return skipped('no machine of the cluster is on this host');
    const table = await host.read('/proc/swaps');
    if (table === undefined) return unchecked('/proc/swaps cannot be read');
    const lines = table.trim().split('\n').slice(1);
    if (lines.length === 0) return ok('no swap device');
    const devices = lines.map((line) => line.split(/\s+/)[0]).join(', ');
    return warning(`swap is on: ${devices}`, 'swapoff -a   # and remove it from /etc/fstab');
  },
};
