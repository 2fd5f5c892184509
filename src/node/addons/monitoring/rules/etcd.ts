// Alerts about etcd's quorum, leader, members and space. Most thresholds are those of etcd's own mixin (contrib/mixin).

import { type ClusterSpec, etcdMachines } from '../../../../spec/types.ts';
import { failureTolerance, quorum } from '../../../../spec/voters.ts';
import { NEAR } from '../../../thresholds.ts';
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert, countOrZero, downTargets, machineListTemplate } from './alert.ts';
import { UNLESS_MACHINE_DOWN } from './machines.ts';

const ETCD = `{job="${JOBS.etcd}"}`;
const HAS_LEADER = `etcd_server_has_leader${ETCD}`;
const SIZE = `etcd_mvcc_db_total_size_in_bytes${ETCD}`;
const QUOTA = `etcd_server_quota_backend_bytes${ETCD}`;
export function etcdRules(spec: ClusterSpec): readonly AlertRule[] {
  const voters = etcdMachines(spec).length;
  return [...quorumRules(voters), ...memberRules(voters), ...(voters > 1 ? [databasesDiffer()] : []), ...spaceRules()];
}

function quorumRules(voters: number): readonly AlertRule[] {
  const needed = quorum(voters);
  const missing = machineListTemplate(`${downTargets(ETCD)} or ${HAS_LEADER} == 0`);
  return [
    alert('EtcdQuorumLost', {
      severity: 'critical',
      for: '1m',
      expr: `${countOrZero(`up${ETCD} == 1`)} < ${needed}`,
      summary: `etcd has lost its quorum: {{ $value }} of ${voters} members are up, ${needed} are needed`,
      description: `The cluster accepts no changes. Running pods continue. Down: ${missing}. Start with: quorate diagnose, which shows how to fix it.`,
      runbook: 'quorum-lost-machines-down',
    }),
    alert('EtcdNoLeader', {
      severity: 'critical',
      for: '1m',
      expr: `(max(${HAS_LEADER}) or vector(0)) == 0`,
      summary: 'etcd has had no leader for a minute',
      description:
        'The cluster accepts no changes. If enough members are up, they cannot reach each other or are too slow to elect a leader. Start with: quorate etcd status.',
      runbook: 'etcd-no-leader',
    }),
    ...(failureTolerance(voters) === 0
      ? []
      : [
          alert('EtcdSurvivesNoFailure', {
            severity: 'critical',
            for: '2m',
            // A member that is cut off from its peers runs, but does not vote.
            expr: `${countOrZero(`${HAS_LEADER} == 1 unless on (instance) ${downTargets(ETCD)}`)} == ${needed}`,
            summary: `The next failure stops writes: only {{ $value }} of ${voters} etcd members are up, and ${needed} are needed`,
            description: `Missing: ${missing}. Do not restart, drain or upgrade any other control plane until they are back. Start with: quorate diagnose.`,
            runbook: 'control-plane-lost',
          }),
        ]),
  ];
}

function memberRules(voters: number): readonly AlertRule[] {
  return [
    alert('EtcdMemberDown', {
      severity: 'warning',
      for: '3m',
      expr: `${downTargets(ETCD)} ${UNLESS_MACHINE_DOWN}`,
      summary: 'The etcd member on {{ $labels.instance }} is down, but its machine is up',
      description:
        'The member does not start, or keeps crashing. Start with: quorate machine logs {{ $labels.instance }} --component etcd.',
      runbook: 'etcd-member-lost',
    }),
    ...(voters < 2 ? [] : [memberCutOff()]),
    alert('EtcdClusterSize', {
      severity: 'warning',
      for: '10m',
      // Includes the member itself. etcd_network_active_peers counts replaced members twice (etcd 3.6).
      expr: `max(sum by (instance) (etcd_network_known_peers${ETCD})) != ${voters}`,
      summary: `etcd has {{ $value }} members instead of ${voters}`,
      description:
        'A member was removed, or etcd has one that is not in cluster.yaml. It counts for the quorum even if it never starts. Compare quorate etcd members with cluster.yaml.',
      runbook: 'etcd-member-lost',
    }),
  ];
}

function memberCutOff(): AlertRule {
  return alert('EtcdMemberCutOff', {
    severity: 'warning',
    // Must not fire before EtcdSurvivesNoFailure, which inhibits this alert.
    for: '2m',
    expr: `${HAS_LEADER} == 0 and on () max(${HAS_LEADER}) == 1`,
    summary: 'The etcd member on {{ $labels.instance }} is cut off from the leader',
    description: 'The member cannot reach its peers. Check TCP port 2380 between the machines, in both directions.',
    runbook: 'etcd-no-leader',
  });
}

/** Compares the space in use: a defragmented file is smaller than the others. */
function databasesDiffer(): AlertRule {
  const used = `etcd_mvcc_db_total_size_in_use_in_bytes${ETCD}`;
  return alert('EtcdDatabasesDiffer', {
    severity: 'warning',
    for: '10m',
    expr: `max(${used}) / min(${used}) > 1.5 and max(${used}) - min(${used}) > 50 * 1024 * 1024`,
    summary: 'etcd members have different amounts of data: the largest has {{ $value | humanize }} times the smallest',
    description:
      'All members should have the same data. One of them lags far behind or has wrong data. Start with: quorate etcd status.',
    runbook: 'etcd-member-lost',
  });
}

function spaceRules(): readonly AlertRule[] {
  return [
    alert('EtcdDatabaseNearlyFull', {
      severity: 'warning',
      for: '5m',
      expr: `${SIZE} / ${QUOTA} > ${NEAR.etcdQuota}`,
      summary: 'The etcd database on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota',
      description:
        'At 100 % the cluster accepts no changes. Start with: quorate etcd status, which shows how much of the file is in use.',
      runbook: 'etcd-nospace',
    }),
    alert('EtcdDatabaseGrows', {
      severity: 'warning',
      for: '10m',
      expr: `predict_linear(${SIZE}[4h], 4 * 3600) > ${QUOTA} and ${SIZE} / ${QUOTA} <= ${NEAR.etcdQuota}`,
      summary: 'The etcd database on {{ $labels.instance }} will reach its quota within four hours',
      description: 'A client keeps creating objects, such as Events. Check which kind of object is the most frequent.',
      runbook: 'etcd-nospace',
    }),
  ];
}
