// Where trouble begins. Checks and the alerts of Prometheus both read these, so that they warn at the same moment.

import { cronPeriodMs } from '../spec/settings/cron.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** The share of a limit from which it is near. */
export const NEAR = {
  etcdQuota: 0.8,
  connections: 0.8,
  conntrack: 0.8,
  serviceAddresses: 0.85,
  machineMemory: 0.9,
  /** Of GOMEMLIMIT, for alerts, which cannot add the load that a failed control plane leaves to the others. */
  goMemory: 0.7,
  /** Go collects garbage ever harder as it nears 90 % of a pod's memory limit, so use stays just below that. */
  other: 0.85,
} as const;

/** The share of a limit at which requests begin to fail. */
export const REACHED = 0.95;

/** The shares of a file system that must stay free. */
export const MIN_FREE = { space: 0.1, inodes: 0.05 } as const;

/** Tokens and leases carry times, so Kubernetes tolerates little skew. Half of etcd's warning threshold. */
export const MAX_CLOCK_SKEW_MS = 500;

const HOUR_MS = 3_600_000;

/** Allows one missed backup. The extra hour covers each machine's delay and the backup itself. */
export function maxBackupAgeMs({ etcd }: ClusterSpec): number {
  return 2 * cronPeriodMs(etcd.snapshots.schedule) + HOUR_MS;
}
