// The series of a healthy cluster of three control planes and two workers, as promtool writes them: a sample every 15
// seconds, for an hour.

import { JOBS, MACHINE_METRICS } from '../../../src/node/addons/monitoring/names.ts';
import { HARDWARE_METRICS } from '../../../src/node/facts/hardware-report.ts';

/** Series by name and labels, with their values in promtool's notation: `1x240` is 241 times 1. */
export type Series = Readonly<Record<string, string>>;

/** The clock of rule tests starts at 0, so what has happened before has negative times. */
const HOUR = 3600;
const DAY = 24 * HOUR;

const CONTROL_PLANES = ['cp1', 'cp2', 'cp3'];
const MACHINES = [...CONTROL_PLANES, 'w1', 'w2'];

/** `name{a="b"}` */
export function series(name: string, labels: Readonly<Record<string, string>>): string {
  return `${name}{${Object.entries(labels)
    .map(([label, value]) => `${label}="${value}"`)
    .join(',')}}`;
}

/** The series that says whether a target answers. */
export function up(job: string, instance: string): string {
  return series('up', { job, instance });
}

export function containerLog(instance: string, pod: string): string {
  return series('kubelet_container_log_filesystem_used_bytes', { job: JOBS.kubelet, instance, namespace: 'shop', pod });
}

/** The same value all the time. */
export const always = (value: number) => `${value}x240`;
/** A counter that grows by so much every 15 seconds. */
export const grows = (by: number) => `0+${by}x240`;
/** One value for the first minute, another from then on. */
export const turns = (before: number, after: number) => `${before}x3 ${after}x236`;
/** There for the first minute; then its machine or program is gone. */
export const vanishes = (value = 1) => `${value}x3 stale`;
/** Never there. */
export const NEVER = '_x240';

/** A histogram whose observations all lie in one bucket, between `above` and `le` seconds. */
export function histogram(name: string, labels: Readonly<Record<string, string>>, above: number, le: number): Series {
  const bucket = (limit: string) => series(`${name}_bucket`, { ...labels, le: limit });
  return { [bucket(String(above))]: always(0), [bucket(String(le))]: grows(30), [bucket('+Inf')]: grows(30) };
}

function etcd(instance: string): Series {
  const at = { job: JOBS.etcd, instance };
  const peers = CONTROL_PLANES.filter((name) => name !== instance);
  return {
    [up(JOBS.etcd, instance)]: always(1),
    [series('process_start_time_seconds', at)]: always(-HOUR),
    [series('go_memstats_sys_bytes', at)]: always(600e6),
    [series('go_memstats_heap_released_bytes', at)]: always(100e6),
    [series('go_gc_gomemlimit_bytes', at)]: always(2e9),
    [series('etcd_server_has_leader', at)]: always(1),
    [series('etcd_server_leader_changes_seen_total', at)]: always(1),
    [series('etcd_server_proposals_failed_total', at)]: always(0),
    [series('etcd_mvcc_db_total_size_in_bytes', at)]: always(400e6),
    [series('etcd_mvcc_db_total_size_in_use_in_bytes', at)]: always(200e6),
    [series('etcd_server_quota_backend_bytes', at)]: always(8 * 1024 ** 3),
    [series('grpc_server_handled_total', { ...at, grpc_type: 'unary', grpc_code: 'OK' })]: grows(100),
    [series('grpc_server_handled_total', { ...at, grpc_type: 'bidi_stream', grpc_code: 'Unavailable' })]: grows(100),
    ...Object.fromEntries(
      CONTROL_PLANES.map((Remote) => [
        series('etcd_network_known_peers', { ...at, Local: instance, Remote }),
        always(1),
      ]),
    ),
    ...histogram('etcd_network_peer_round_trip_time_seconds', { ...at, To: peers[0] ?? '' }, 0.0004, 0.0008),
    ...histogram('etcd_disk_wal_fsync_duration_seconds', at, 0.004, 0.008),
    ...histogram('etcd_disk_backend_commit_duration_seconds', at, 0.008, 0.016),
    ...histogram('etcd_server_apply_duration_seconds', at, 0.0001, 0.0002),
  };
}

function controlPlane(instance: string): Series {
  const api = { job: JOBS.apiServer, instance };
  const lease = (job: string) => series('leader_election_master_status', { job, instance, name: job });
  const backend = (server: string) =>
    series('haproxy_server_status', { job: JOBS.haproxy, instance, proxy: 'kube-apiserver', server, state: 'UP' });
  const leads = instance === 'cp1' ? 1 : 0;
  return {
    ...etcd(instance),
    ...Object.fromEntries(
      [JOBS.apiServer, JOBS.controllerManager, JOBS.scheduler, JOBS.haproxy].map((job) => [
        up(job, instance),
        always(1),
      ]),
    ),
    [series('haproxy_process_current_connections', { job: JOBS.haproxy, instance })]: always(40),
    [series('haproxy_process_max_connections', { job: JOBS.haproxy, instance })]: always(1_000),
    [series('kube_apiserver_clusterip_allocator_allocated_ips', { ...api, cidr: '10.96.0.0/24' })]: always(10),
    [series('kube_apiserver_clusterip_allocator_available_ips', { ...api, cidr: '10.96.0.0/24' })]: always(240),
    [lease(JOBS.controllerManager)]: always(leads),
    [lease(JOBS.scheduler)]: always(leads),
    ...Object.fromEntries(CONTROL_PLANES.map((server) => [backend(server), always(1)])),
    [series('apiserver_request_total', { ...api, verb: 'GET', code: '200' })]: grows(100),
    [series('apiserver_request_total', { ...api, verb: 'GET', code: '500' })]: grows(1),
    ...histogram('apiserver_request_duration_seconds', { ...api, verb: 'GET', subresource: '' }, 0.005, 0.025),
    ...histogram('apiserver_request_duration_seconds', { ...api, verb: 'WATCH', subresource: '' }, 45, 60),
    ...care(instance),
    [series(MACHINE_METRICS.nodeBalancerServers, { job: JOBS.node, instance })]: always(3),
    [series(MACHINE_METRICS.virtualIpHeld, { job: JOBS.node, instance })]: always(leads),
    [series(MACHINE_METRICS.virtualIpTaken, { job: JOBS.node, instance })]: always(leads),
  };
}

function care(instance: string): Series {
  const at = { job: JOBS.node, instance };
  const certificate = (name: string) =>
    series(MACHINE_METRICS.certificateNotAfter, { ...at, name, path: `/etc/kubernetes/pki/${name}.crt` });
  return {
    [series(HARDWARE_METRICS.stalled, { ...at, path: '/var/lib' })]: always(0),
    [series(HARDWARE_METRICS.carrierLosses, at)]: always(0),
    [series(MACHINE_METRICS.rebootRequired, at)]: always(0),
    [certificate('apiserver')]: always(300 * DAY),
    // Made 30 days ago.
    [certificate('ca')]: always((3650 - 30) * DAY),
    [series(MACHINE_METRICS.fenceWatcherSeen, at)]: grows(15),
    [series(MACHINE_METRICS.renewalOk, at)]: always(1),
    [series(MACHINE_METRICS.backupLastSuccess, at)]: always(-5 * HOUR),
    [series(MACHINE_METRICS.backupOk, at)]: always(1),
    [series(MACHINE_METRICS.rehearsalLastSuccess, at)]: always(-30 * DAY),
    [series(MACHINE_METRICS.rehearsalOk, at)]: always(1),
  };
}

function machine(instance: string): Series {
  const at = { job: JOBS.node, instance };
  const disk = { ...at, mountpoint: '/' };
  return {
    [up(JOBS.node, instance)]: always(1),
    [up(JOBS.kubelet, instance)]: always(1),
    [series('process_start_time_seconds', { job: JOBS.kubelet, instance })]: always(-HOUR),
    [series('node_time_seconds', at)]: '0+15x240',
    [series('node_filesystem_avail_bytes', disk)]: always(40e9),
    [series('node_filesystem_size_bytes', disk)]: always(100e9),
    [series('node_filesystem_files_free', disk)]: always(5e6),
    [series('node_filesystem_files', disk)]: always(6e6),
    [series('node_memory_MemAvailable_bytes', at)]: always(4e9),
    [series('node_memory_MemTotal_bytes', at)]: always(8e9),
    [series('node_nf_conntrack_entries', at)]: always(2000),
    [series('node_nf_conntrack_entries_limit', at)]: always(200_000),
    [series(MACHINE_METRICS.nodeCondition, { ...at, condition: 'Ready' })]: always(1),
    [series(MACHINE_METRICS.nodeCondition, { ...at, condition: 'DiskPressure' })]: always(0),
  };
}

function cilium(instance: string): Series {
  const at = { job: JOBS.ciliumAgent, instance };
  const nodes = (status: string, type: string) =>
    series('cilium_node_health_connectivity_status', { ...at, status, type });
  return {
    [up(JOBS.ciliumAgent, instance)]: always(1),
    [up(JOBS.hubble, instance)]: always(1),
    ...Object.fromEntries(['node', 'endpoint'].map((type) => [nodes('unreachable', type), always(0)])),
    [nodes('reachable', 'node')]: always(MACHINES.length),
    [series('cilium_policy_change_total', { ...at, operation: 'update', outcome: 'fail' })]: always(0),
    [series('cilium_policy_change_total', { ...at, operation: 'update', outcome: 'success' })]: grows(1),
    [series('cilium_endpoint_regenerations_total', { ...at, outcome: 'success' })]: grows(1),
    [series('cilium_endpoint_regenerations_total', { ...at, outcome: 'fail' })]: always(0),
    [series('cilium_drop_count_total', { ...at, reason: 'Policy denied', direction: 'INGRESS' })]: grows(1),
    [series('hubble_policy_verdicts_total', { job: JOBS.hubble, instance, action: 'dropped', direction: 'ingress' })]:
      grows(1),
  };
}

function prometheus(instance: string): Series {
  const at = { job: JOBS.prometheus, instance };
  return {
    [up(JOBS.prometheus, instance)]: always(1),
    [series('prometheus_notifications_alertmanagers_discovered', at)]: always(2),
    ...Object.fromEntries(
      ['alertmanager-0', 'alertmanager-1'].map((name) => [
        series('prometheus_notifications_dropped_total', {
          ...at,
          alertmanager: `http://${name}:9093/api/v2/alerts`,
        }),
        always(0),
      ]),
    ),
  };
}

/** All of them. Every metric that a rule reads is here, so that a quiet hour says something about every rule. */
export const HEALTHY: Series = Object.assign(
  {},
  ...MACHINES.map(machine),
  ...CONTROL_PLANES.map(controlPlane),
  ...MACHINES.map(cilium),
  ...['w1', 'w2'].map((name) => ({ [containerLog(name, `web-5d8f7c9b64-${name}xxx`)]: always(4096) })),
  { [up(JOBS.ciliumOperator, '10.88.0.11:9963')]: always(1) },
  ...['prometheus-0', 'prometheus-1'].map(prometheus),
);

/** The machine loses its power after a minute: its targets do not answer, and all else that it told is gone. */
export function powerOff(...names: readonly string[]): Series {
  const ofThem = Object.keys(HEALTHY).filter((key) => names.some((name) => key.includes(`instance="${name}"`)));
  return Object.fromEntries(ofThem.map((key) => [key, key.startsWith('up{') ? turns(1, 0) : vanishes()]));
}

/** One program ends after a minute: its target does not answer, and its series are gone. */
export function ends(job: string, ...instances: readonly string[]): Series {
  const isOf = (key: string) =>
    key.includes(`job="${job}"`) && instances.some((instance) => key.includes(`instance="${instance}"`));
  const ofIt = Object.keys(HEALTHY).filter(isOf);
  return Object.fromEntries(ofIt.map((key) => [key, key.startsWith('up{') ? turns(1, 0) : vanishes()]));
}

/** One program keeps crashing after a minute, and answers every sixth scrape. */
export function crashes(job: string, instance: string): Series {
  const loop = (key: string) => `1x3${(key.startsWith('up{') ? ' 0x4 1' : ' stale _x4 1').repeat(39)}`;
  return Object.fromEntries(Object.keys(ends(job, instance)).map((key) => [key, loop(key)]));
}

/** All that a machine measures lies between `above` and `le` seconds, and nothing where it was. */
export function measures(
  name: string,
  labels: Readonly<Record<string, string>> & { readonly instance: string },
  above: number,
  le: number,
): Series {
  const isOfIt = (key: string) => key.startsWith(`${name}_bucket{`) && key.includes(`instance="${labels.instance}"`);
  const former = Object.keys(HEALTHY).filter(isOfIt);
  return { ...Object.fromEntries(former.map((key) => [key, always(0)])), ...histogram(name, labels, above, le) };
}
