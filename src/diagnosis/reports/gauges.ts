// How much of each limit is used, now and after the loss of one control plane. Pure.

import type { AddonCheckResult } from '../../cluster/addons/checks/check.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { ifPresent } from '../../core/reading.ts';
import { diskThreshold } from '../../node/kubelet/disk-thresholds.ts';
import { ETCD_DATA_DIR } from '../../node/paths.ts';
import { parseCidr } from '../../spec/network/cidr.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import type { Gauge, GaugeReports } from './types.ts';

export function gaugesOf(spec: ClusterSpec, observed: Observation, reports: GaugeReports): readonly Gauge[] {
  const reported = reports.machines.flatMap(({ gauges }) => gauges);
  const pool = addressCheckOf(observed)?.pool;
  return [
    ...reported.map((gauge) => withLoss(gauge, reported)),
    ...etcdGauges(spec, observed),
    ...dataGauges(spec, observed, reported),
    ...podSubnetGauges(spec, observed),
    ...(reports.serviceAddresses ? [{ component: 'cluster', resource: 'services', ...reports.serviceAddresses }] : []),
    ...(pool ? [{ component: 'cluster', resource: 'pool', ...pool }] : []),
  ];
}

export function addressCheckOf({ inspection }: Observation): AddonCheckResult | undefined {
  return ifPresent(inspection?.addonChecks?.['service-addresses']);
}

function withLoss(gauge: Gauge, all: readonly Gauge[]): Gauge {
  const more = extraUseAfterLoss(gauge, all);
  return more > 0 ? { ...gauge, afterLoss: gauge.used + Math.ceil(more) } : gauge;
}

/** An upper estimate of the use that this replica gains if the busiest other one fails. */
function extraUseAfterLoss({ machine, component, resource, used }: Gauge, all: readonly Gauge[]): number {
  if (component === 'machine')
    return all
      .filter((one) => one.machine === machine && one.resource === 'memory' && one.component !== 'machine')
      .reduce((sum, one) => sum + extraUseAfterLoss(one, all), 0);
  const others = all.filter(
    (one) => one.component === component && one.resource === resource && one.machine !== machine,
  );
  const most = Math.max(0, ...others.map((one) => one.used));
  if (most === 0) return 0;
  // The virtual IP moves with all its clients.
  if (component === 'haproxy' && resource === 'connections') return most;
  if (resource !== 'memory') return 0;
  // Clients spread over the API servers that are left.
  if (component === 'kube-apiserver') return most / others.length;
  // A standby becomes the leader, and fills its caches.
  return ['kube-controller-manager', 'kube-scheduler'].includes(component) ? Math.max(0, most - used) : 0;
}

function etcdGauges(spec: ClusterSpec, observed: Observation): readonly Gauge[] {
  return clusterView(spec, observed).members.flatMap(({ machine, status, alarms }) => {
    if (machine === undefined) return [];
    const about = { machine: machine.name, component: 'etcd' };
    const database =
      status?.quotaBytes && alarms.length === 0 ? { used: status.dbSizeBytes, limit: status.quotaBytes } : undefined;
    const disk = etcdDisk(spec, observed, machine.name);
    return [
      ...(database ? [{ ...about, resource: 'database', ...database }] : []),
      ...(disk ? [{ ...about, resource: 'disk', ...disk }] : []),
    ];
  });
}

/** A control plane failed at an eighth, and survived a twelfth (docs/reference/measurements.md#a-full-cluster). */
const MEMORY_PER_DATA = 12;

/** A large list takes memory only while it runs, so this compares etcd's data with the memory instead. */
function dataGauges(spec: ClusterSpec, observed: Observation, reported: readonly Gauge[]): readonly Gauge[] {
  const used = Math.max(0, ...clusterView(spec, observed).members.map(({ status }) => status?.dbInUseBytes ?? 0));
  return controlPlanes(spec).flatMap(({ name }) => {
    const memory = reported.find(
      (one) => one.machine === name && one.component === 'machine' && one.resource === 'memory',
    );
    if (memory === undefined || used === 0) return [];
    const limit = Math.floor(memory.limit / MEMORY_PER_DATA);
    return [{ machine: name, component: 'kube-apiserver', resource: 'data', used, limit }];
  });
}

/** The limit is where the kubelet evicts pods. Local machines share their host's disk, which has other users. */
function etcdDisk(
  spec: ClusterSpec,
  { machines }: Observation,
  name: string,
): Pick<Gauge, 'used' | 'limit'> | undefined {
  const facts = machines[name]?.facts;
  const directory = facts?.layout.member?.dataDir ?? ETCD_DATA_DIR;
  const disk = facts?.disks.find(({ path, otherPaths = [] }) => [path, ...otherPaths].includes(directory));
  if (disk === undefined || spec.machines.some((one) => one.name === name && one.driver === 'local')) return undefined;
  const [percent, amount] = diskThreshold(spec.kubelet ?? {}, 'fs.available');
  const reserve = Math.max((disk.sizeBytes * percent) / 100, amount);
  return { used: disk.sizeBytes - disk.freeBytes, limit: Math.floor(disk.sizeBytes - reserve) };
}

/** Each node takes a subnet of the pods' addresses, whether it runs pods or not. */
function podSubnetGauges({ networking }: ClusterSpec, { kube }: Observation): readonly Gauge[] {
  const whole = parseCidr(networking.podSubnet);
  const taken = (ifPresent(kube)?.nodes ?? []).flatMap(({ podSubnet = '' }) => parseCidr(podSubnet) ?? []);
  if (whole === undefined || taken[0] === undefined) return [];
  return [{ component: 'cluster', resource: 'subnets', used: taken.length, limit: whole.size / taken[0].size }];
}
