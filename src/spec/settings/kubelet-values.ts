// Values that quorate gives kubelets, and that settings of cluster.yaml have to fit.
import type { ClusterSpec, MachineSpec } from '../types.ts';
import { durationMs } from '../upstream/kinds.ts';
import { deepMerge, type Fields, isMap, ownValue } from '../yaml/values.ts';

/** The kubelet skips a group without pods, and continues as soon as a group has stopped. */
const SHUTDOWN_GROUPS = [
  // Applications get twice a pod's default grace period.
  { priority: 0, shutdownGracePeriodSeconds: 60 },
  // The highest priority that a chart can define. Longhorn has it.
  { priority: 1_000_000_000, shutdownGracePeriodSeconds: 30 },
  { priority: 2_000_000_000, shutdownGracePeriodSeconds: 10 },
];
const SHUTDOWN_PERIODS = { shutdownGracePeriod: '70s', shutdownGracePeriodCriticalPods: '10s' } as const;
export const NO_SHUTDOWN = { shutdownGracePeriod: '0s', shutdownGracePeriodCriticalPods: '0s' } as const;
const GATES_OF_GROUPS = ['GracefulNodeShutdownBasedOnPodPriority', 'GracefulNodeShutdown', 'AllBeta'];

/** The kubelet refuses groups beside periods, so the defaults take the form of the user's settings. */
export function shutdownDefaults(settings: Fields): Fields {
  const groups = settings.shutdownGracePeriodByPodPriority;
  if (Array.isArray(groups) && groups.length > 0) return NO_SHUTDOWN;
  const hasPeriod = Object.keys(SHUTDOWN_PERIODS).some((field) => settings[field] !== undefined);
  const isGatedOff = GATES_OF_GROUPS.some((gate) => ownValue(settings, ['featureGates', gate]) === false);
  if (hasPeriod || isGatedOff || groups !== undefined) return SHUTDOWN_PERIODS;
  return { shutdownGracePeriodByPodPriority: SHUTDOWN_GROUPS };
}

/** For how long the machine's kubelet may delay a shutdown. */
export function shutdownSeconds(
  spec: Pick<ClusterSpec, 'kubelet' | 'featureGates'>,
  machine: Pick<MachineSpec, 'kubelet'>,
): number {
  const given = deepMerge({ featureGates: spec.featureGates ?? {} }, spec.kubelet ?? {}, machine.kubelet ?? {});
  const settings: Fields = { ...shutdownDefaults(given), ...given };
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
