// Panels of the dashboard "Highly available control plane".

import { type ClusterSpec, controlPlanes, etcdMachines, loadBalancers } from '../../../../spec/types.ts';
import { quorum } from '../../../../spec/voters.ts';
import { JOBS, MACHINE_METRICS } from '../names.ts';
import { countOrZero } from '../rules/alert.ts';
import { ETCD_MEMORY, ETCD_MEMORY_LIMIT } from '../rules/etcd-speed.ts';
import { MACHINE_UP } from '../rules/machines.ts';
import {
  layOut,
  type Panel,
  type PanelQuery,
  type PanelSection,
  statPanel,
  thresholdsHigherIsBetter,
  thresholdsLowerIsBetter,
  timeSeriesPanel,
} from './panel.ts';

const ETCD = `{job="${JOBS.etcd}"}`;
const API = `job="${JOBS.apiServer}"`;
const RANGE = '[$__rate_interval]';
const DAY = 86_400;

const byMachine = (expr: string): PanelQuery => ({ expr, legend: '{{instance}}' });
const named = { shows: 'name' } as const;

/** In the schema of Grafana 11. Later versions convert it. */
export function grafanaDashboard(spec: ClusterSpec): object {
  return {
    uid: `quorate-${spec.name}`,
    title: `Highly available control plane: ${spec.name}`,
    tags: ['quorate', 'kubernetes', 'etcd'],
    schemaVersion: 39,
    editable: true,
    graphTooltip: 1,
    refresh: '30s',
    time: { from: 'now-3h', to: 'now' },
    timezone: 'browser',
    annotations: { list: [] },
    templating: { list: [{ name: 'datasource', label: 'Prometheus', type: 'datasource', query: 'prometheus' }] },
    panels: layOut(controlPlaneSections(spec)),
  };
}

/** Without panels for parts that the cluster does not have. */
function controlPlaneSections(spec: ClusterSpec): readonly PanelSection[] {
  return [
    { title: 'Can the cluster survive the next failure?', panels: [...answer(spec), ...holders(spec), ...care()] },
    { title: 'etcd', panels: etcd() },
    { title: 'API servers', panels: apiServers() },
    ...(loadBalancers(spec).length > 0 && spec.loadBalancer.type === 'haproxy'
      ? [{ title: 'Load balancers', panels: balancers() }]
      : []),
    ...(spec.networking.cni === 'cilium' ? [{ title: 'Pod network', panels: cilium() }] : []),
    { title: 'Machines', panels: machines() },
  ];
}

function answer(spec: ClusterSpec): readonly Panel[] {
  const voters = etcdMachines(spec).length;
  const apis = controlPlanes(spec).length;
  const taking = countOrZero(`etcd_server_has_leader${ETCD} == 1`);
  return [
    statPanel(
      'Failures tolerated',
      `How many more etcd members can fail. Below 0 the quorum is lost: no writes. ${quorum(voters)} of ${voters} members are needed.`,
      { expr: `${taking} - ${quorum(voters)}`, legend: '' },
      { steps: thresholdsHigherIsBetter(1, 0) },
    ),
    statPanel(
      'etcd members with a leader',
      `Of ${voters}. A member that is cut off from its peers does not count.`,
      { expr: taking, legend: '' },
      { steps: thresholdsHigherIsBetter(voters, quorum(voters)) },
    ),
    statPanel(
      'API servers up',
      `Of ${apis}.`,
      { expr: countOrZero(`up{${API}} == 1`), legend: '' },
      { steps: thresholdsHigherIsBetter(apis, 1) },
    ),
  ];
}

function holders(spec: ClusterSpec): readonly Panel[] {
  const leads = (job: string) => byMachine(`leader_election_master_status{job="${job}",name="${job}"} == 1`);
  return [
    statPanel('etcd leader', 'Every write goes through it.', byMachine(`etcd_server_is_leader${ETCD} == 1`), named),
    statPanel('Leading scheduler', 'The others stand by.', leads(JOBS.scheduler), named),
    statPanel('Leading controller-manager', 'The others stand by.', leads(JOBS.controllerManager), named),
    ...(spec.endpoint.vip === undefined || loadBalancers(spec).length === 0
      ? []
      : [statPanel('Virtual IP holder', spec.endpoint.vip, byMachine(`${MACHINE_METRICS.virtualIpHeld} == 1`), named)]),
  ];
}

function care(): readonly Panel[] {
  const seconds = { unit: 's' } as const;
  return [
    statPanel(
      'Next certificate expiry',
      'Machines renew certificates 30 days before expiry.',
      { expr: `min(${MACHINE_METRICS.certificateNotAfter}) - time()`, legend: '' },
      { ...seconds, steps: thresholdsHigherIsBetter(28 * DAY, 7 * DAY) },
    ),
    statPanel(
      'Newest backup',
      'A restore would lose all later changes.',
      { expr: `time() - max(${MACHINE_METRICS.backupLastSuccess})`, legend: '' },
      seconds,
    ),
    statPanel(
      'Last restore rehearsal',
      'Time since the last successful rehearsal.',
      { expr: `time() - max(${MACHINE_METRICS.rehearsalLastSuccess})`, legend: '' },
      { ...seconds, steps: thresholdsLowerIsBetter(60 * DAY, 90 * DAY) },
    ),
  ];
}

const quantile = (q: number, buckets: string, labels = 'instance') =>
  `histogram_quantile(${q}, sum by (${labels}, le) (rate(${buckets}${RANGE})))`;

function etcd(): readonly Panel[] {
  const p99 = (metric: string) => byMachine(quantile(0.99, `${metric}_bucket${ETCD}`));
  const size = (metric: string, legend: string) => ({ expr: `${metric}${ETCD}`, legend });
  return [
    timeSeriesPanel(
      'WAL fsync, p99',
      'Every write waits for it. Below 10 ms is good; above 100 ms an alert fires.',
      's',
      [p99('etcd_disk_wal_fsync_duration_seconds')],
    ),
    timeSeriesPanel('Backend commit, p99', 'Above 250 ms an alert fires.', 's', [
      p99('etcd_disk_backend_commit_duration_seconds'),
    ]),
    timeSeriesPanel('Round trip between members, p99', 'From a machine to each of its peers.', 's', [
      {
        expr: quantile(0.99, `etcd_network_peer_round_trip_time_seconds_bucket${ETCD}`, 'instance, To'),
        legend: '{{instance}} to {{To}}',
      },
    ]),
    timeSeriesPanel('Leader changes per hour', 'More than three fire an alert.', 'short', [
      byMachine(`increase(etcd_server_leader_changes_seen_total${ETCD}[1h])`),
    ]),
    timeSeriesPanel('Database', 'File size, bytes in use, and the quota at which etcd rejects writes.', 'bytes', [
      size('etcd_mvcc_db_total_size_in_bytes', '{{instance}}'),
      size('etcd_mvcc_db_total_size_in_use_in_bytes', '{{instance}}, in use'),
      { expr: `min(etcd_server_quota_backend_bytes${ETCD})`, legend: 'quota' },
    ]),
    timeSeriesPanel('Memory', 'Without the mapped database. Above 80 % of GOMEMLIMIT an alert fires.', 'percentunit', [
      byMachine(`(${ETCD_MEMORY}) / ${ETCD_MEMORY_LIMIT}`),
    ]),
    timeSeriesPanel('Failed proposals', 'Writes that etcd abandoned.', 'short', [
      byMachine(`increase(etcd_server_proposals_failed_total${ETCD}${RANGE})`),
    ]),
  ];
}

function apiServers(): readonly Panel[] {
  const rate = (selector: string) => `sum by (instance) (rate(apiserver_request_total{${API}${selector}}${RANGE}))`;
  const short = 'verb!~"WATCH|CONNECT",subresource!~"log|exec|attach|portforward|proxy"';
  return [
    timeSeriesPanel('Request latency, p95', 'Without watches, logs and exec. Above a second an alert fires.', 's', [
      byMachine(quantile(0.95, `apiserver_request_duration_seconds_bucket{${API},${short}}`)),
    ]),
    timeSeriesPanel('Server errors', 'Codes 500 to 599. Above 5 % an alert fires.', 'percentunit', [
      byMachine(`${rate(',code=~"5.."')} / ${rate('')}`),
    ]),
    timeSeriesPanel('Requests', 'Load balancers are not using a server that has no requests.', 'reqps', [
      byMachine(rate('')),
    ]),
  ];
}

function balancers(): readonly Panel[] {
  const backend = `job="${JOBS.haproxy}",proxy="kube-apiserver"`;
  return [
    timeSeriesPanel('Ready API servers per load balancer', 'Only these servers get new connections.', 'short', [
      byMachine(`sum by (instance) (haproxy_server_status{${backend},state="UP"})`),
    ]),
    timeSeriesPanel('Connections to each API server', 'Through the endpoint, all load balancers together.', 'short', [
      { expr: `sum by (server) (haproxy_server_current_sessions{${backend}})`, legend: '{{server}}' },
    ]),
    timeSeriesPanel('Virtual IP moves per hour', 'Each move breaks all connections through the virtual IP.', 'short', [
      byMachine(`increase(${MACHINE_METRICS.virtualIpTaken}[1h])`),
    ]),
  ];
}

function cilium(): readonly Panel[] {
  return [
    timeSeriesPanel(
      'Connections that policies block',
      'Packets per second. `quorate hubble observe` shows which ones.',
      'short',
      [
        {
          expr: `sum by (direction) (rate(hubble_policy_verdicts_total{action="dropped"}${RANGE}))`,
          legend: '{{direction}}',
        },
      ],
    ),
    timeSeriesPanel('Dropped packets by reason', 'Per second, across all nodes.', 'short', [
      { expr: `sum by (reason) (rate(cilium_drop_count_total${RANGE}))`, legend: '{{reason}}' },
    ]),
    timeSeriesPanel(
      'Unreachable nodes',
      'As seen by the Cilium agent of each node. Above 0 an alert may fire.',
      'short',
      [byMachine('max by (instance) (cilium_node_health_connectivity_status{status="unreachable"})')],
    ),
  ];
}

function machines(): readonly Panel[] {
  const disk = (metric: string) => `node_filesystem_${metric}_bytes{job="${JOBS.node}",mountpoint=~"/|/var/lib/etcd"}`;
  return [
    {
      type: 'state-timeline',
      title: 'Machines up',
      description: 'Red: no component on the machine responds.',
      unit: 'none',
      width: 16,
      height: 7,
      queries: [byMachine(MACHINE_UP)],
      steps: [
        { color: 'red', value: null },
        { color: 'green', value: 1 },
      ],
    },
    timeSeriesPanel('Free disk', 'The fuller of / and /var/lib/etcd. Below 10 % an alert fires.', 'percentunit', [
      byMachine(`min by (instance) (${disk('avail')} / ${disk('size')})`),
    ]),
  ];
}
