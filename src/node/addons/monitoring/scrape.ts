// What Prometheus scrapes. Targets are static, so it needs neither an API server nor DNS.

import { hostPort } from '../../../core/network/host-port.ts';
import {
  API_SERVER_PORT,
  CONTROLLER_MANAGER_PORT,
  ETCD_METRICS_PORT,
  HAPROXY_METRICS_PORT,
  KUBELET_PORT,
  NODE_EXPORTER_PORT,
  SCHEDULER_PORT,
} from '../../../spec/network/ports.ts';
import {
  type ClusterSpec,
  controlPlanes,
  etcdMachines,
  isNode,
  loadBalancers,
  type MachineSpec,
} from '../../../spec/types.ts';
import { ciliumJobs, operatorDnsName } from './cilium.ts';
import { ALERTMANAGER_PORT, JOBS, MONITORING_NAMESPACE, PROMETHEUS_PORT } from './names.ts';
import { ruleGroups } from './rules.ts';

/** For all jobs and rules. A controller-manager failover takes up to 18 s, and must not trigger the 30 s alert. */
export const SCRAPE_INTERVAL = '10s';

const ACCOUNT_DIR = '/var/run/secrets/kubernetes.io/serviceaccount';

const VERIFIED = {
  scheme: 'https',
  authorization: { credentials_file: `${ACCOUNT_DIR}/token` },
  tls_config: { ca_file: `${ACCOUNT_DIR}/ca.crt` },
};
/** controller-manager and scheduler use self-signed certificates, as with kubeadm. */
const SELF_SIGNED = { ...VERIFIED, tls_config: { insecure_skip_verify: true } };

interface ScrapeConfig {
  readonly job_name: string;
  readonly [field: string]: unknown;
}

export function scrapeConfigs(spec: ClusterSpec): readonly ScrapeConfig[] {
  const relabel = { metric_relabel_configs: withoutBuckets(spec) };
  return [
    ...machineJobs(spec),
    { job_name: JOBS.prometheus, ...replicaDiscovery(spec, 'prometheus', PROMETHEUS_PORT), ...relabel },
    { job_name: JOBS.alertmanager, ...replicaDiscovery(spec, 'alertmanager', ALERTMANAGER_PORT), ...relabel },
  ];
}

/** Exporters of HAProxy and machines exist only in clusters with monitoring. */
export function machineJobs(spec: ClusterSpec): readonly ScrapeConfig[] {
  const planes = controlPlanes(spec);
  const few = withoutBuckets(spec);
  const relabel = { metric_relabel_configs: few };
  const haproxies = spec.loadBalancer.type === 'haproxy' ? loadBalancers(spec) : [];
  return [
    { job_name: JOBS.etcd, ...targets(etcdMachines(spec), ETCD_METRICS_PORT), ...relabel },
    {
      job_name: JOBS.apiServer,
      ...VERIFIED,
      ...targets(planes, API_SERVER_PORT),
      metric_relabel_configs: [...few, ...THINNED],
    },
    { job_name: JOBS.controllerManager, ...SELF_SIGNED, ...targets(planes, CONTROLLER_MANAGER_PORT), ...relabel },
    { job_name: JOBS.scheduler, ...SELF_SIGNED, ...targets(planes, SCHEDULER_PORT), ...relabel },
    { job_name: JOBS.kubelet, ...VERIFIED, ...targets(spec.machines.filter(isNode), KUBELET_PORT), ...relabel },
    ...(haproxies.length === 0 ? [] : [{ job_name: JOBS.haproxy, ...targets(haproxies, HAPROXY_METRICS_PORT) }]),
    { job_name: JOBS.node, ...targets(spec.machines, NODE_EXPORTER_PORT) },
    ...ciliumJobs(spec).map(({ job, port }) => ({
      job_name: job,
      ...(job === JOBS.ciliumOperator
        ? byName(operatorDnsName(spec), port)
        : targets(spec.machines.filter(isNode), port)),
      ...relabel,
    })),
  ];
}

function targets(machines: readonly MachineSpec[], port: number): object {
  return {
    static_configs: machines.map(({ name, zone, address }) => ({
      targets: [hostPort(address, port)],
      labels: { instance: name, ...(zone === undefined ? {} : { zone }) },
    })),
  };
}

/** The pods of Prometheus or Alertmanager. They move, so DNS finds them. */
export function replicaDiscovery(spec: ClusterSpec, name: string, port: number): object {
  return byName(peersDnsName(spec, name), port);
}

function byName(name: string, port: number): object {
  return { dns_sd_configs: [{ names: [name], type: 'A', port, refresh_interval: '15s' }] };
}

/** Resolves to the address of every pod. The dot at the end skips the resolver's search path. */
export function peersDnsName(spec: ClusterSpec, name: string): string {
  return `${name}-peers.${MONITORING_NAMESPACE}.svc.${spec.networking.dnsDomain}.`;
}

/** Histograms that people need when etcd or the API is slow. */
const KEPT_HISTOGRAMS = [
  'apiserver_request_duration_seconds',
  'etcd_disk_backend_commit_duration_seconds',
  'etcd_disk_wal_fsync_duration_seconds',
  'etcd_network_peer_round_trip_time_seconds',
];

/** Buckets are nine tenths of all series. Keeps those that rules read, and sum and count of the others. */
function withoutBuckets(spec: ClusterSpec): readonly object[] {
  const exprs = ruleGroups(spec).flatMap(({ rules }) => rules.map(({ expr }) => expr));
  const read = exprs.flatMap((expr) => [...expr.matchAll(/\b(\w+)_bucket\b/g)].map(([, name = '']) => name));
  const kept = [...new Set([...KEPT_HISTOGRAMS, ...read])].sort().join('|');
  return [
    { source_labels: ['__name__'], regex: `(${kept})_bucket`, target_label: '__tmp_kept', replacement: 'kept' },
    { source_labels: ['__name__', '__tmp_kept'], regex: '.+_bucket;', action: 'drop' },
    { regex: '__tmp_kept', action: 'labeldrop' },
  ];
}

const LATENCY = 'apiserver_request_duration_seconds_bucket';

/**
 * Latency has a histogram for each verb and resource. Drops duplicates for SLIs, long-running requests, and every
 * second bound.
 */
const THINNED: readonly object[] = [
  { source_labels: ['__name__'], regex: 'apiserver_request_(sli|slo)_duration_seconds_.+', action: 'drop' },
  { source_labels: ['__name__', 'verb'], regex: `${LATENCY};(CONNECT|WATCH)`, action: 'drop' },
  {
    source_labels: ['__name__', 'le'],
    regex: `${LATENCY};(0\\.005|0\\.6|1\\.25|(3|4|6|8|15|20|45)(\\.0)?)`,
    action: 'drop',
  },
];
