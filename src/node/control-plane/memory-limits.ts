// Memory limits of the control plane's pods. They protect the machine from a runaway process. They must not be tight:
// an OOM kill of etcd or an API server is an outage.
import type { ClusterSpec } from '../../spec/types.ts';
import { parseQuantity } from '../../spec/upstream/kinds.ts';
import type { MachineFacts } from '../facts/facts.ts';

const MIB = 1024 ** 2;
/** For the kernel, sshd, the kubelet and the other components. Larger machines hold larger clusters. */
const RESERVED = { mib: 768, share: 3 / 16 };

/** The section of cluster.yaml, and the least default. An idle API server takes about 400 MiB, the others below 150. */
export const MEMORY_LIMITS = {
  'kube-apiserver': { section: 'apiServer', floorMiB: 2048 },
  etcd: { section: 'etcd', floorMiB: 2048 },
  'kube-controller-manager': { section: 'controllerManager', floorMiB: 1024 },
  'kube-scheduler': { section: 'scheduler', floorMiB: 1024 },
} as const;

export type ControlPlaneComponent = keyof typeof MEMORY_LIMITS;

/** A quantity such as `8Gi`. Undefined if cluster.yaml says `none`. */
export function memoryLimit(
  component: ControlPlaneComponent,
  spec: ClusterSpec,
  { memoryBytes }: Pick<MachineFacts, 'memoryBytes'>,
): string | undefined {
  const written = spec[MEMORY_LIMITS[component].section]?.memoryLimit;
  return written === 'none' ? undefined : (written ?? defaultMemoryLimit(component, memoryBytes));
}

/**
 * Each component may take all of the machine that the others and the system do not need. Fixed shares would run out on
 * all control planes at once while their machines still have memory.
 */
export function defaultMemoryLimit(component: ControlPlaneComponent, memoryBytes: number): string {
  const sizeMiB = nominalMiB(memoryBytes);
  const mib = Math.max(MEMORY_LIMITS[component].floorMiB, sizeMiB - sizeMiB * RESERVED.share - RESERVED.mib);
  return mib % 1024 === 0 ? `${mib / 1024}Gi` : `${mib}Mi`;
}

/**
 * The size that the machine is sold as: 4, 5, 6, 7, 8, 10, 12 GiB and so on. The kernel reports up to a tenth less,
 * and not the same at each boot, and a changed manifest would restart the control plane.
 */
function nominalMiB(memoryBytes: number): number {
  const most = Math.max(1024, memoryBytes / MIB / 0.9);
  const step = 2 ** Math.floor(Math.log2(most)) / 4;
  return Math.floor(most / step) * step;
}

/**
 * GOMEMLIMIT: 90 % of a limit such as 2Gi. Go lets the heap double between collections, so without it etcd is killed
 * at half of what it could use.
 */
export function goMemoryLimit(limit: string): string {
  return `${Math.floor(((parseQuantity(limit) ?? 0) / MIB) * 0.9)}MiB`;
}
