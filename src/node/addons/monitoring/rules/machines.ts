// Alerts about machines that are down, full disks, pending reboots and wrong clocks.
import { nodeLossOf, secondsToEviction } from '../../../../spec/settings/node-timings.ts';
import type { ClusterSpec } from '../../../../spec/types.ts';
import { ETCD_DATA_DIR } from '../../../paths.ts';
import { MAX_CLOCK_SKEW_MS, MIN_FREE } from '../../../thresholds.ts';
import { JOBS, MACHINE_METRICS } from '../names.ts';
import type { AlertRule, RecordingRule } from '../rules.ts';
import { alert } from './alert.ts';
import { hardwareAlerts } from './hardware.ts';

/** Jobs that are tied to one machine: if none of them responds, the machine is down. */
const ON_MACHINES = [
  JOBS.node,
  JOBS.kubelet,
  JOBS.etcd,
  JOBS.apiServer,
  JOBS.controllerManager,
  JOBS.scheduler,
  JOBS.haproxy,
].join('|');

/** A recorded series: 1 while any program on a machine answers, otherwise 0. */
export const MACHINE_UP = 'instance:up:max';

/** Leaves out consequences of a machine that is down, which has its own alert. */
export const UNLESS_MACHINE_DOWN = `unless on (instance) ${MACHINE_UP} == 0`;

const IS_CONTROL_PLANE = `on (instance) up{job="${JOBS.apiServer}"}`;

export function machineRules(spec: ClusterSpec): readonly (AlertRule | RecordingRule)[] {
  return [
    { record: MACHINE_UP, expr: `max by (instance, zone) (up{job=~"${ON_MACHINES}"})` },
    ...down(spec),
    ...hardwareAlerts(),
    ...worn(),
  ];
}

/** Pods of StatefulSets wait for a person, so the alert follows the evictions. Two minutes leave time for a reboot. */
function workerLoss(spec: ClusterSpec): { readonly for: string; readonly text: string } {
  if (spec.applicationFailover === undefined)
    return { for: '5m', text: 'five minutes. Pods of a worker start on other nodes' };
  const seconds = secondsToEviction(nodeLossOf(spec));
  const minutes = Math.min(5, Math.max(2, Math.ceil(seconds / 60)));
  const text = `${minutes} minutes. Pods of a worker are evicted after ${seconds} s; those of StatefulSets, and the only writers of volumes, wait until the node is fenced`;
  return { for: `${minutes}m`, text };
}

function down(spec: ClusterSpec): readonly AlertRule[] {
  const worker = workerLoss(spec);
  return [
    alert('ControlPlaneDown', {
      severity: 'critical',
      for: '5m',
      expr: `${MACHINE_UP} == 0 and ${IS_CONTROL_PLANE}`,
      summary: 'Control plane {{ $labels.instance }} is down',
      description:
        'No component on this machine has responded for five minutes. The cluster keeps working while etcd has its quorum. Start with: quorate diagnose.',
      runbook: 'control-plane-lost',
    }),
    alert('MachineDown', {
      severity: 'warning',
      for: worker.for,
      expr: `${MACHINE_UP} == 0 unless ${IS_CONTROL_PLANE}`,
      summary: 'Machine {{ $labels.instance }} is down',
      description: `No component on this machine has responded for ${worker.text}. Start with: quorate status.`,
      runbook: 'machine-down',
    }),
  ];
}

function worn(): readonly AlertRule[] {
  // The innermost of these mounts that exists holds etcd's data.
  const free = [ETCD_DATA_DIR, '/var/lib', '/var', '/'].map((mount) => {
    const disk = (metric: string) => `node_filesystem_${metric}_bytes{job="${JOBS.node}",mountpoint="${mount}"}`;
    return `min by (instance) (${disk('avail')} / ${disk('size')})`;
  });
  const ahead = `(node_time_seconds{job="${JOBS.node}"} - timestamp(node_time_seconds{job="${JOBS.node}"}))`;
  return [
    alert('EtcdDiskNearlyFull', {
      severity: 'warning',
      for: '5m',
      expr: `(${free.join(' or ')}) < ${MIN_FREE.space} and on (instance) up{job="${JOBS.etcd}"}`,
      summary: 'The etcd disk on {{ $labels.instance }} has only {{ $value | humanizePercentage }} free space',
      description:
        'An etcd member that cannot write exits, and does not start until there is space. Check df and du on the machine: images, logs and backups take the most.',
      runbook: 'disk-nearly-full',
    }),
    alert('RebootRequired', {
      severity: 'warning',
      for: '30m',
      expr: `${MACHINE_METRICS.rebootRequired}{job="${JOBS.node}"} == 1`,
      summary: 'Machine {{ $labels.instance }} needs a reboot',
      description:
        'Installed updates, such as a new kernel, take effect only after a reboot. Start with: quorate machine reboot --if-required.',
      runbook: 'reboot-required',
    }),
    alert('ClockSkew', {
      severity: 'warning',
      for: '5m',
      // Compared with the median: a wrong clock of Prometheus' own machine must not blame all others.
      expr: `abs(${ahead} - on () group_left () quantile(0.5, ${ahead})) > ${MAX_CLOCK_SKEW_MS / 1000}`,
      summary: 'The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off',
      description:
        'New certificates and tokens may be refused there. Start with: timedatectl on the machine. Its time service is not running, or cannot reach an NTP server.',
      runbook: 'clock-skew',
    }),
  ];
}
