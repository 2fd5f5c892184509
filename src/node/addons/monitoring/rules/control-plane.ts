// Alerts about API servers, controller-managers and schedulers.
import { type ClusterSpec, controlPlanes } from '../../../../spec/types.ts';
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert, countOrZero, downTargets, machineListTemplate } from './alert.ts';
import { UNLESS_MACHINE_DOWN } from './machines.ts';

const API = `job="${JOBS.apiServer}"`;
/** Without requests whose duration the client decides. */
const SHORT = 'verb!~"WATCH|CONNECT",subresource!~"log|exec|attach|portforward|proxy"';

export function controlPlaneRules(spec: ClusterSpec): readonly AlertRule[] {
  const leaders = [
    ['ControllerManager', JOBS.controllerManager, 'Failed pods are not replaced, and nothing is scaled'],
    ['Scheduler', JOBS.scheduler, 'New pods stay Pending'],
  ] as const;
  return [
    ...apiDown(controlPlanes(spec).length),
    ...apiQuality(),
    ...leaders.map(([name, job, effect]) => noLeader(`${name}NoLeader`, job, effect)),
    ...leaders.map(([name, job]) => leaderChanges(`${name}LeaderChanges`, job, controlPlanes(spec).length)),
  ];
}

function apiDown(count: number): readonly AlertRule[] {
  const down = machineListTemplate(`up{${API}} == 0`);
  return [
    alert('ApiServersDown', {
      severity: 'critical',
      for: '1m',
      // Fires when two API servers are down, or the only one is. Counts servers that are up, so missing targets are
      // down.
      expr: `${countOrZero(`up{${API}} == 1`)} < ${Math.max(1, count - 1)}`,
      summary: `Only {{ $value }} of ${count} API servers are up`,
      description: `Down: ${down}. Without an API server, kubectl fails and nothing in the cluster can change. Start with: quorate status.`,
      runbook: 'api-server-trouble',
    }),
    alert('ApiServerDown', {
      severity: 'warning',
      for: '5m',
      expr: `${downTargets(`{${API}}`)} ${UNLESS_MACHINE_DOWN}`,
      summary: 'The API server on {{ $labels.instance }} is down, but its machine is up',
      description:
        'Load balancers use the other API servers. Start with: quorate machine logs {{ $labels.instance }} --component kube-apiserver. Also check the etcd member on this machine.',
      runbook: 'api-server-trouble',
    }),
  ];
}

function apiQuality(): readonly AlertRule[] {
  const requests = (selector: string) => `sum by (instance) (rate(apiserver_request_total{${API}${selector}}[5m]))`;
  const buckets = `apiserver_request_duration_seconds_bucket{${API},${SHORT}}`;
  return [
    alert('ApiServerSlow', {
      severity: 'warning',
      for: '5m',
      expr: `histogram_quantile(0.95, sum by (instance, le) (rate(${buckets}[5m]))) > 1`,
      summary: 'The API server on {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a request (p95)',
      description:
        'Watches, logs and exec do not count. Check whether etcd is slow, and which client sends the most requests.',
      runbook: 'api-server-trouble',
    }),
    alert('ApiServerErrors', {
      severity: 'warning',
      for: '5m',
      expr: `${requests(',code=~"5.."')} / ${requests('')} > 0.05`,
      summary:
        '{{ $value | humanizePercentage }} of the requests to the API server on {{ $labels.instance }} fail with a server error',
      description: 'Status codes 500 to 599. Check etcd first, then webhooks and aggregated APIs that do not answer.',
      runbook: 'api-server-trouble',
    }),
  ];
}

function noLeader(name: string, job: string, effect: string): AlertRule {
  return alert(name, {
    severity: 'critical',
    for: '30s',
    // A killed instance has no series, and a standby reports 0.
    expr: `(max(leader_election_master_status{job="${job}",name="${job}"}) or vector(0)) == 0`,
    summary: `No ${job} has been the leader for 30 seconds`,
    description: `${effect}. Normally a standby takes over within 20 seconds. Start with: quorate status, which shows the leaders.`,
    runbook: 'no-leader-elected',
  });
}

function leaderChanges(name: string, job: string, controlPlanes: number): AlertRule {
  const leads = `leader_election_master_status{job="${job}",name="${job}"}[1h]`;
  return alert(name, {
    severity: 'warning',
    // Counts the steps from 0 to 1. A rolling restart can move the lease once for each control plane.
    expr: `sum(changes(${leads}) - resets(${leads})) > ${Math.max(3, controlPlanes)}`,
    summary: `${job} has changed its leader {{ $value }} times within an hour`,
    description:
      'A leader that cannot renew its lease exits, and its work pauses until another takes over. Check for a slow etcd or API server, and for a lack of CPU time or memory.',
    runbook: 'no-leader-elected',
  });
}
