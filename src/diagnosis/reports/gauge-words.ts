// Gauges as text. Pure.

import { bytes } from '../../core/terminal/format.ts';
import { NEAR } from '../../node/thresholds.ts';
import type { Gauge } from './types.ts';

/** The share of its limit from which a gauge gets a warning. */
export function nearOf({ component, resource }: Gauge): number {
  if (component === 'machine' && resource === 'memory') return NEAR.machineMemory;
  return THRESHOLDS[resource] ?? NEAR.other;
}

const THRESHOLDS: Readonly<Record<string, number>> = {
  database: NEAR.etcdQuota,
  connections: NEAR.connections,
  'net.netfilter.nf_conntrack_max': NEAR.conntrack,
  services: NEAR.serviceAddresses,
  pool: NEAR.serviceAddresses,
};

export const shareOf = ({ used, limit }: Gauge): number => (limit > 0 ? used / limit : 0);
/** The share of the limit after the loss of one control plane, or the current share if that loss adds nothing. */
export const worstShareOf = (gauge: Gauge): number => shareOf({ ...gauge, used: gauge.afterLoss ?? gauge.used });

const OWNERS: Readonly<Record<string, string>> = {
  kernel: 'the kernel',
  pods: 'the cgroup of all pods',
  haproxy: 'HAProxy',
  machine: 'the machine',
  cluster: 'the cluster',
};
const LIMITS: Readonly<Record<string, string>> = {
  memory: 'memory limit',
  database: 'quota',
  data: 'safe amount of data',
  disk: 'limit of disk space',
  files: 'limit of open files',
  subnets: "limit of nodes' pod subnets",
  services: 'limit of Service addresses',
  pool: 'limit of addresses for Services of type LoadBalancer',
};
const NAMES: Readonly<Record<string, string>> = {
  database: 'quota',
  files: 'open files',
  subnets: 'pod subnets for nodes',
  services: 'Service addresses',
  pool: 'addresses for Services of type LoadBalancer',
};

export const ownerOf = ({ component }: Gauge): string => OWNERS[component] ?? component;

/** `its memory limit` */
export function limitOf({ component, resource }: Gauge): string {
  return component === 'kernel' ? resource : `its ${LIMITS[resource] ?? `limit of ${resource}`}`;
}

/** `kube-apiserver memory on cp1` */
function nameOf({ machine, component, resource }: Gauge): string {
  const owner = ['kernel', 'machine', 'cluster'].includes(component) ? '' : `${component} `;
  return `${owner}${NAMES[resource] ?? resource}${machine === undefined ? '' : ` on ${machine}`}`;
}

/** `1.2 GiB of 2 GiB` */
export function amountOf({ resource, used, limit }: Gauge): string {
  const amount = ['memory', 'database', 'data', 'disk'].includes(resource) ? bytes : String;
  return `${amount(used)} of ${amount(limit)}`;
}

const percentOf = (share: number): string => `${Math.round(100 * share)} %`;

/** `up to 50 % if a control plane fails`, or empty if that loss would not raise the use. */
export function afterLossOf(gauge: Gauge): string {
  const then = percentOf(worstShareOf(gauge));
  return then === percentOf(shareOf(gauge)) ? '' : `up to ${then} if a control plane fails`;
}

/** `etcd quota on cp1: 1.2 GiB of 8 GiB (15 %)` */
export function describeGauge(gauge: Gauge): string {
  const shares = [percentOf(shareOf(gauge)), afterLossOf(gauge)].filter(Boolean).join('; ');
  return `${nameOf(gauge)}: ${amountOf(gauge)} (${shares})`;
}
