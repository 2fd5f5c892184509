// Alerts about slow or failing etcd members. Most thresholds are those of etcd's own mixin (contrib/mixin).
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert, quantileByMachine } from './alert.ts';
import { goMemory, goMemoryLimit, goMemoryShare } from './limits.ts';

const ETCD = `{job="${JOBS.etcd}"}`;
const RUNBOOK = 'etcd-slow';

/** The mixin's alert for slow gRPC requests needs --metrics=extensive, so these measure what requests wait for. */
export function etcdSpeedRules(): readonly AlertRule[] {
  return [...diskRules(), ...requestRules(), ...raftRules(), memoryRule()];
}

export const ETCD_MEMORY: string = goMemory(ETCD);
export const ETCD_MEMORY_LIMIT: string = goMemoryLimit(ETCD);

function memoryRule(): AlertRule {
  return alert('EtcdMemoryHigh', {
    severity: 'warning',
    for: '10m',
    expr: `max by (instance) (${goMemoryShare(ETCD)}) > 0.8`,
    summary: 'etcd on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit',
    description:
      'Near the limit it spends its time on garbage collection, and above it the kernel kills it. Check for clients that list all objects, and the number of objects.',
    runbook: 'node-short',
  });
}

function diskRules(): readonly AlertRule[] {
  return [
    alert('EtcdSlowDisk', {
      severity: 'warning',
      for: '5m',
      expr: `${quantileByMachine(0.99, `etcd_disk_wal_fsync_duration_seconds_bucket${ETCD}`)} > 0.1`,
      summary: 'The etcd disk on {{ $labels.instance }} is slow: a sync takes {{ $value | humanizeDuration }} (p99)',
      description:
        'Every write waits for this disk, and a slow leader is replaced. Check what else writes to the disk.',
      runbook: RUNBOOK,
    }),
    alert('EtcdSlowCommits', {
      severity: 'warning',
      for: '10m',
      expr: `${quantileByMachine(0.99, `etcd_disk_backend_commit_duration_seconds_bucket${ETCD}`)} > 0.25`,
      summary: 'etcd on {{ $labels.instance }} commits slowly: {{ $value | humanizeDuration }} (p99)',
      description:
        'Writing the database takes too long. Check the size of the database, and what else writes to the disk.',
      runbook: RUNBOOK,
    }),
  ];
}

function requestRules(): readonly AlertRule[] {
  // Only unary calls: watches and lease keepalives are streams, which fail with these codes in every restart.
  const unary = `job="${JOBS.etcd}",grpc_type="unary"`;
  const bad = 'Unknown|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded';
  const handled = (selector: string) => `sum by (instance) (rate(grpc_server_handled_total{${selector}}[5m]))`;
  return [
    alert('EtcdRequestsFail', {
      severity: 'warning',
      for: '5m',
      expr: `${handled(`${unary},grpc_code=~"${bad}"`)} / ${handled(unary)} > 0.05`,
      summary: '{{ $value | humanizePercentage }} of the requests to etcd on {{ $labels.instance }} fail',
      description:
        'The API server on this machine gets errors. Check the log of the member, and alarms in quorate etcd status.',
      runbook: RUNBOOK,
    }),
    alert('EtcdRequestsSlow', {
      severity: 'warning',
      for: '10m',
      expr: `${quantileByMachine(0.99, `etcd_server_apply_duration_seconds_bucket${ETCD}`)} > 0.15`,
      summary: 'etcd on {{ $labels.instance }} takes {{ $value | humanizeDuration }} to apply a request (p99)',
      description:
        'The machine lacks CPU time, or a client reads a lot of data at once. Check for clients that list all objects.',
      runbook: RUNBOOK,
    }),
  ];
}

function raftRules(): readonly AlertRule[] {
  return [
    alert('EtcdLeaderChanges', {
      severity: 'warning',
      // More than three. `increase` extrapolates, so 3 changes come out as 3.01.
      expr: `max(increase(etcd_server_leader_changes_seen_total${ETCD}[1h])) >= 4`,
      summary: 'etcd has changed its leader {{ $value | printf "%.0f" }} times within an hour',
      description:
        'Each change stops writes for a second or two. Check for a slow disk, packet loss, or a lack of CPU time.',
      runbook: RUNBOOK,
    }),
    alert('EtcdPeersSlow', {
      severity: 'warning',
      for: '10m',
      expr: `histogram_quantile(0.99, sum by (instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket${ETCD}[5m]))) > 0.15`,
      summary: 'An etcd peer answers {{ $labels.instance }} only after {{ $value | humanizeDuration }} (p99)',
      description:
        'The network to member {{ $labels.To }} is slow, which slows every write. Check load and packet loss between the machines.',
      runbook: RUNBOOK,
    }),
    alert('EtcdProposalsFail', {
      severity: 'warning',
      expr: `sum by (instance) (increase(etcd_server_proposals_failed_total${ETCD}[15m])) > 5`,
      summary: 'etcd on {{ $labels.instance }} has failed {{ $value | printf "%.0f" }} writes within 15 minutes',
      description:
        'Writes were abandoned because the leader changed or the quorum was lost for a moment. Check for leader changes.',
      runbook: RUNBOOK,
    }),
  ];
}
