// Values that quorate gives kubelets, and that settings of cluster.yaml have to fit.
import type { ClusterSpec, MachineSpec } from './types.ts';
import { durationMs } from './upstream/kinds.ts';
import { type Fields, isMap } from './values.ts';

/** Applications get 60 s, twice a pod's default grace period. The shutdown continues as soon as they have stopped. */
export const KUBELET_SHUTDOWN = { shutdownGracePeriod: '70s', shutdownGracePeriodCriticalPods: '10s' } as const;

/** For how long the machine's kubelet may delay a shutdown. */
export function shutdownSeconds(spec: Pick<ClusterSpec, 'kubelet'>, machine: Pick<MachineSpec, 'kubelet'>): number {
  const settings: Fields = { ...KUBELET_SHUTDOWN, ...spec.kubelet, ...machine.kubelet };
  const periods = [settings.shutdownGracePeriodByPodPriority].flat().filter(isMap);
  return Math.max(
    Math.ceil((durationMs(settings.shutdownGracePeriod) ?? 0) / 1000),
    periods.reduce((sum, period) => sum + Number(period.shutdownGracePeriodSeconds ?? 0), 0),
  );
}

/** For local machines, which share this host's disk. */
export const SHARED_DISK_SETTINGS = {
  evictionHard: {
    'memory.available': '100Mi',
    'nodefs.available': '1Gi',
    'nodefs.inodesFree': '1%',
    'imagefs.available': '1Gi',
  },
  imageGCHighThresholdPercent: 100,
} as const;
