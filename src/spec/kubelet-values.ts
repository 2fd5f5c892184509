// Values that quorate gives kubelets, and that settings of cluster.yaml have to fit.

/** A machine gets 30 s to stop. */
export const KUBELET_SHUTDOWN = { shutdownGracePeriod: '20s', shutdownGracePeriodCriticalPods: '10s' } as const;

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
