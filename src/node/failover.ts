// How long a failure in the control plane lasts. `default` is upstream's, except for the retry period of leases.
import type { ClusterSpec } from '../spec/types.ts';

interface FailoverTimings {
  /** `--leader-elect-*` of controller-manager and scheduler. */
  readonly leaseDuration: string;
  readonly renewDeadline: string;
  readonly retryPeriod: string;
  /** etcd's `--heartbeat-interval` and `--election-timeout`. */
  readonly etcdHeartbeatMs: number;
  readonly etcdElectionMs: number;
  /**
   * How long an API server waits for etcd before it reports that it is not ready. Absent: upstream's 2 s. Load
   * balancers keep using an API server whose member has died until their checks have failed.
   */
  readonly etcdReadyCheckTimeout?: string;
  /** HAProxy's interval between health checks. */
  readonly readyzIntervalMs: number;
  /**
   * How long `/readyz` may take once connected. Absent: `readyzIntervalMs` for all of it. A TLS handshake takes
   * CPU time: with 300 ms for it, busy API servers were taken out one after the other
   * (docs/adr/0015-overload.md).
   */
  readonly readyzTimeoutMs?: number;
  /**
   * How long an API server that is down but accepts connections keeps its sessions while another one is ready. With
   * the checks and one retry, it has to stay below `renewDeadline`.
   */
  readonly sessionGraceMs: number;
}

const TIMINGS: Readonly<Record<ClusterSpec['failover'], FailoverTimings>> = {
  // 15 s and 10 s are component-base's defaults, 100 and 1000 ms those of etcd's tuning guide.
  default: {
    leaseDuration: '15s',
    renewDeadline: '10s',
    // Upstream has 2 s. A standby takes a released lease within 2.2 periods, and more retries cause no false alarm.
    retryPeriod: '1s',
    etcdHeartbeatMs: 100,
    etcdElectionMs: 1000,
    readyzIntervalMs: 1000,
    sessionGraceMs: 3000,
  },
  // For machines on one LAN with disks of their own.
  fast: {
    leaseDuration: '6s',
    renewDeadline: '4s',
    retryPeriod: '1s',
    etcdHeartbeatMs: 50,
    etcdElectionMs: 500,
    etcdReadyCheckTimeout: '1s',
    readyzIntervalMs: 500,
    readyzTimeoutMs: 500,
    sessionGraceMs: 1000,
  },
};

export function failoverTimings(spec: ClusterSpec): FailoverTimings {
  return TIMINGS[spec.failover];
}

/**
 * The pods of a dead leader's node wait for its lease. A leader exits at most 11 s after its last renewal, so 12 s
 * cause no false alarm and no second leader.
 */
export function controllerManagerLease(spec: ClusterSpec): string {
  const isTuned = Object.keys(spec.controllerManager?.extraArgs ?? {}).some((flag) => flag.startsWith('leader-elect-'));
  return spec.applicationFailover && spec.failover === 'default' && !isTuned
    ? '12s'
    : failoverTimings(spec).leaseDuration;
}

/**
 * Go's HTTP/2 clients need 45 s to notice a dead connection (kubernetes #121793), too long after the virtual IP has
 * moved. apimachinery reads these variables (pkg/util/net/http.go).
 */
export const HTTP2_KEEPALIVE: Readonly<Record<string, string>> = {
  HTTP2_READ_IDLE_TIMEOUT_SECONDS: '5',
  HTTP2_PING_TIMEOUT_SECONDS: '3',
};

export function http2KeepaliveEnv(): readonly { readonly name: string; readonly value: string }[] {
  return Object.entries(HTTP2_KEEPALIVE).map(([name, value]) => ({ name, value }));
}
