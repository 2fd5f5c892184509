// Alerts about machines that are up, and are not ready or short of disk or memory.

import { MIN_FREE, NEAR } from '../../../thresholds.ts';
import { JOBS, MACHINE_METRICS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert } from './alert.ts';

const NODE = `job="${JOBS.node}"`;
/** Where images, logs and local volumes are. */
const SYSTEM_DISKS = `{${NODE},mountpoint=~"/|/(var|opt)(/.*)?"}`;

export function nodeRules(): readonly AlertRule[] {
  const free = (part: string, whole: string) =>
    `min by (instance) (node_filesystem_${part}${SYSTEM_DISKS} / node_filesystem_${whole}${SYSTEM_DISKS})`;
  return [
    alert('NodeNotReady', {
      severity: 'warning',
      for: '5m',
      // A machine that is down has no such series, and its own alert.
      expr: `max by (instance) (${MACHINE_METRICS.nodeCondition}{${NODE},condition="Ready"}) == 0`,
      summary: 'Node {{ $labels.instance }} is not ready, but its machine is up',
      description:
        'Its kubelet, container runtime or pod network does not work, or it cannot reach the API. Start with: quorate diagnose.',
      runbook: 'node-broken',
    }),
    alert('NodeUnderPressure', {
      severity: 'warning',
      for: '1m',
      expr: `max by (instance, condition) (${MACHINE_METRICS.nodeCondition}{${NODE},condition=~".+Pressure"}) == 1`,
      summary: 'Node {{ $labels.instance }} has {{ $labels.condition }}',
      description:
        'Its kubelet evicts pods, and takes few or no new ones. Start with: quorate kubectl describe node {{ $labels.instance }}.',
      runbook: 'node-short',
    }),
    alert('MachineDiskNearlyFull', {
      severity: 'warning',
      for: '5m',
      expr: `${free('avail_bytes', 'size_bytes')} < ${MIN_FREE.space} or ${free('files_free', 'files')} < ${MIN_FREE.inodes}`,
      summary:
        'A disk of {{ $labels.instance }} has only {{ $value | humanizePercentage }} of its space or inodes free',
      description: 'Images, logs and local volumes need it. Start with: quorate diagnose.',
      runbook: 'disk-nearly-full',
    }),
    alert('MachineMemoryLow', {
      severity: 'warning',
      for: '10m',
      expr: `min by (instance) (node_memory_MemAvailable_bytes{${NODE}} / node_memory_MemTotal_bytes{${NODE}}) < ${(1 - NEAR.machineMemory).toPrecision(1)}`,
      summary: 'Machine {{ $labels.instance }} has only {{ $value | humanizePercentage }} of its memory available',
      description:
        'The kubelet will evict pods, or the kernel will kill processes. Start with: quorate kubectl top pods -A --sort-by memory.',
      runbook: 'node-short',
    }),
    alert('ConntrackTableNearlyFull', {
      severity: 'warning',
      for: '5m',
      expr: `max by (instance) (node_nf_conntrack_entries{${NODE}} / (node_nf_conntrack_entries_limit{${NODE}} > 0)) > ${NEAR.conntrack}`,
      summary: 'The conntrack table of {{ $labels.instance }} is {{ $value | humanizePercentage }} full',
      description:
        'When the table is full, the kernel drops new connections. Raise net.netfilter.nf_conntrack_max on the machine.',
      runbook: 'node-short',
    }),
  ];
}
