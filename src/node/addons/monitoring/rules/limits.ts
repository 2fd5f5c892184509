// Alerts about limits that all replicas reach together, because they hold the same data or serve the same clients.
import { type ClusterSpec, loadBalancers } from '../../../../spec/types.ts';
import { NEAR } from '../../../thresholds.ts';
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert } from './alert.ts';

const RUNBOOK = 'limit-reached';

/** What Go counts against GOMEMLIMIT. The resident size includes etcd's mapped database, which the kernel can drop. */
export const goMemory = (selector: string): string =>
  `go_memstats_sys_bytes${selector} - go_memstats_heap_released_bytes${selector}`;
export const goMemoryLimit = (selector: string): string => `go_gc_gomemlimit_bytes${selector}`;

/** The use falls after each collection, which must not reset `for`. */
export const goMemoryShare = (selector: string): string =>
  `avg_over_time((${goMemory(selector)})[5m:15s]) / ${goMemoryLimit(selector)}`;

export function limitRules(spec: ClusterSpec): readonly AlertRule[] {
  const hasHaproxy = spec.loadBalancer.type === 'haproxy' && loadBalancers(spec).length > 0;
  return [memoryRule(), ...(hasHaproxy ? [connectionsRule()] : []), serviceAddressesRule()];
}

function memoryRule(): AlertRule {
  const jobs = [JOBS.apiServer, JOBS.controllerManager, JOBS.scheduler].join('|');
  return alert('ControlPlaneMemoryHigh', {
    severity: 'warning',
    for: '10m',
    expr: `max by (instance, job) (${goMemoryShare(`{job=~"${jobs}"}`)}) > ${NEAR.goMemory}`,
    summary: '{{ $labels.job }} on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit',
    description:
      'All replicas hold the same objects, so the kernel can kill them together. Start with: quorate diagnose.',
    runbook: RUNBOOK,
  });
}

function connectionsRule(): AlertRule {
  const job = `{job="${JOBS.haproxy}"}`;
  return alert('LoadBalancerConnectionsHigh', {
    severity: 'warning',
    for: '5m',
    expr: `max by (instance) (haproxy_process_current_connections${job} / haproxy_process_max_connections${job}) > ${NEAR.connections}`,
    summary: 'HAProxy on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections',
    description: 'At the limit, new clients of the API time out. Start with: quorate diagnose.',
    runbook: RUNBOOK,
  });
}

function serviceAddressesRule(): AlertRule {
  const ips = (which: string) => `kube_apiserver_clusterip_allocator_${which}_ips{job="${JOBS.apiServer}"}`;
  // A server updates its figures only when it allocates an address itself, so only its own two add up to the range.
  const size = `max by (cidr) (${ips('allocated')} + ${ips('available')})`;
  return alert('ServiceAddressesLow', {
    severity: 'warning',
    for: '10m',
    expr: `sum(max by (cidr) (${ips('allocated')})) / sum(${size}) > ${NEAR.serviceAddresses}`,
    summary: '{{ $value | humanizePercentage }} of the Service addresses are taken',
    description: 'When none is left, Services cannot be created. Delete some, or add a ServiceCIDR.',
    runbook: RUNBOOK,
  });
}
