import { JOBS, MACHINE_METRICS } from '../../../src/node/addons/monitoring/names.ts';
import { HARDWARE_METRICS } from '../../../src/node/facts/hardware-report.ts';
import type { AlertCase } from './case.ts';
import { always, crashes, ends, grows, HEALTHY, NEVER, powerOff, type Series, series, turns } from './healthy.ts';

const HOUR = 3600;
const DAY = 24 * HOUR;
const node = (instance: string) => ({ job: JOBS.node, instance });
/** A disk of cp2 of 100 GB. */
const disk = (mountpoint: string, avail: string): Series => ({
  [series('node_filesystem_avail_bytes', { ...node('cp2'), mountpoint })]: avail,
  [series('node_filesystem_size_bytes', { ...node('cp2'), mountpoint })]: always(100e9),
});
/** Alerts that Prometheus could not hand to one of its two Alertmanagers. */
const dropped = (alertmanager: string, value: string): Series => ({
  [series('prometheus_notifications_dropped_total', {
    job: JOBS.prometheus,
    instance: 'prometheus-0',
    alertmanager: `http://${alertmanager}:9093/api/v2/alerts`,
  })]: value,
});

/** Machines, clocks, disks, and monitoring itself. */
export const MACHINE_CASES: readonly AlertCase[] = [
  {
    alert: 'ControlPlaneDown',
    when: powerOff('cp3'),
    firesAt: '6m',
    fires: [{ labels: { instance: 'cp3' }, summary: 'Control plane cp3 is down' }],
    quietWhen: { ...ends(JOBS.etcd, 'cp3'), ...ends(JOBS.apiServer, 'cp3'), ...ends(JOBS.node, 'cp3') },
  },
  {
    alert: 'MachineDown',
    when: powerOff('w1'),
    firesAt: '6m',
    fires: [{ labels: { instance: 'w1' }, summary: 'Machine w1 is down' }],
    quietWhen: powerOff('cp3'),
  },
  {
    alert: 'DiskStalled',
    when: { [series(HARDWARE_METRICS.stalled, { ...node('w1'), path: '/var/lib' })]: grows(15) },
    firesAt: '1m',
    fires: [{ labels: { instance: 'w1' }, summary: 'A disk of w1 takes no writes' }],
    // A storage path fails over.
    quietWhen: { [series(HARDWARE_METRICS.stalled, { ...node('w1'), path: '/var/lib' })]: '0x2 25 40 0x235' },
  },
  {
    alert: 'LinkFlaps',
    when: { [series(HARDWARE_METRICS.carrierLosses, node('w1'))]: turns(0, 3) },
    firesAt: '1m',
    fires: [{ labels: node('w1'), summary: 'The link of w1 flaps' }],
    quietWhen: { [series(HARDWARE_METRICS.carrierLosses, node('w1'))]: turns(0, 2) },
  },
  {
    alert: 'EtcdDiskNearlyFull',
    when: disk('/var/lib/etcd', turns(40e9, 5e9)),
    firesAt: '6m',
    fires: [{ labels: { instance: 'cp2' }, summary: 'The etcd disk on cp2 has only 5% free space' }],
    // What is full is not where etcd's data lies.
    quietWhen: { ...disk('/', turns(40e9, 5e9)), ...disk('/var/lib', turns(40e9, 15e9)) },
  },
  {
    alert: 'RebootRequired',
    when: { [series(MACHINE_METRICS.rebootRequired, node('w1'))]: turns(0, 1) },
    firesAt: '31m',
    fires: [{ labels: node('w1'), summary: 'Machine w1 needs a reboot' }],
    // The reboot follows the upgrade within ten minutes.
    quietWhen: { [series(MACHINE_METRICS.rebootRequired, node('w1'))]: '0x3 1x40 0x195' },
  },
  {
    alert: 'ClockSkew',
    when: { [series('node_time_seconds', node('w2'))]: '2+15x240' },
    firesAt: '5m',
    fires: [{ labels: node('w2'), summary: 'The clock of w2 is 2s off' }],
    // Prometheus' own clock is wrong: everybody seems to be, by the same.
    quietWhen: Object.fromEntries(
      Object.keys(HEALTHY)
        .filter((key) => key.startsWith('node_time_seconds'))
        .map((key) => [key, '2+15x240']),
    ),
  },
  {
    alert: 'TargetDown',
    when: ends(JOBS.kubelet, 'w1'),
    orWhen: crashes(JOBS.kubelet, 'w1'),
    firesAt: '11m',
    fires: [
      { labels: { job: JOBS.kubelet, instance: 'w1' }, summary: 'Prometheus cannot read metrics from kubelet on w1' },
    ],
    quietWhen: powerOff('w1'),
  },
  {
    alert: 'AlertsNotSent',
    when: { ...dropped('alertmanager-0', grows(3)), ...dropped('alertmanager-1', grows(3)) },
    firesAt: '5m15s',
    fires: [
      {
        labels: { instance: 'prometheus-0' },
        summary: 'Prometheus prometheus-0 cannot deliver alerts to any Alertmanager',
      },
    ],
    quietWhen: dropped('alertmanager-0', grows(3)),
  },
];

const told = (metric: string, value: string, ...instances: readonly string[]): Series =>
  Object.fromEntries(instances.map((instance) => [series(metric, node(instance)), value]));
const certificate = (value: number, name = 'etcd/peer'): Series => ({
  [series(MACHINE_METRICS.certificateNotAfter, {
    ...node('cp2'),
    name,
    path: `/etc/kubernetes/pki/${name}.crt`,
  })]: always(value),
});
const ALL = ['cp1', 'cp2', 'cp3'];

/** Certificates, backups, rehearsals: most of them are true from the start, for their times are days. */
export const CARE_CASES: readonly AlertCase[] = [
  {
    alert: 'CertificateEndsSoon',
    // 28 days less a minute are left after a minute.
    when: certificate(28 * DAY + 45),
    firesAt: '1m',
    fires: [{ labels: { instance: 'cp2' }, summary: 'A certificate on cp2 expires in 27d 23h 59m 45s' }],
    quietWhen: certificate(29 * DAY),
  },
  {
    alert: 'CertificateEndsVerySoon',
    when: certificate(7 * DAY + 45),
    firesAt: '1m',
    fires: [{ labels: { instance: 'cp2' }, summary: 'A certificate on cp2 expires in 6d 23h 59m 45s' }],
    quietWhen: certificate(8 * DAY),
  },
  {
    alert: 'CaEndsSoon',
    when: certificate(90 * DAY + 45, 'ca-chain'),
    firesAt: '1m',
    fires: [{ summary: 'A CA of the cluster, or one of its issuers, expires in 89d 23h 59m 45s' }],
    quietWhen: certificate(60 * DAY),
  },
  {
    alert: 'CertificateRenewalFailed',
    when: told(MACHINE_METRICS.renewalOk, turns(1, 0), 'cp2'),
    firesAt: '6m',
    fires: [{ labels: node('cp2'), summary: 'cp2 could not renew its certificates' }],
    quietWhen: told(MACHINE_METRICS.renewalOk, '1x3 0x10 1x226', 'cp2'),
  },
  {
    alert: 'BackupMissing',
    when: told(MACHINE_METRICS.backupLastSuccess, always(-13 * HOUR + 45), ...ALL),
    firesAt: '6m',
    fires: [{ summary: 'The newest backup is 13h 5m 15s old, twice as long as the schedule allows' }],
    quietWhen: told(MACHINE_METRICS.backupLastSuccess, always(-12 * HOUR), 'cp1', 'cp2'),
  },
  {
    alert: 'BackupFailed',
    when: told(MACHINE_METRICS.backupOk, turns(1, 0), 'cp2'),
    firesAt: '6m',
    fires: [{ labels: node('cp2'), summary: 'The last backup on cp2 failed' }],
    quietWhen: told(MACHINE_METRICS.backupOk, '1x3 0x10 1x226', 'cp2'),
  },
  {
    alert: 'RehearsalFailed',
    when: told(MACHINE_METRICS.rehearsalOk, turns(1, 0), ...ALL),
    firesAt: '1m',
    fires: [{ summary: 'The last test restore of a backup failed' }],
    quietWhen: told(MACHINE_METRICS.rehearsalOk, NEVER, ...ALL),
  },
  {
    alert: 'RehearsalOverdue',
    // Never, and the cluster's authority was made 90 days ago: it is valid for ten years.
    when: { ...told(MACHINE_METRICS.rehearsalLastSuccess, NEVER, ...ALL), ...certificate(3560 * DAY + 45, 'ca') },
    firesAt: '1m',
    fires: [{ summary: 'No backup has been test-restored for 90d 0h 0m 15s' }],
    quietWhen: certificate(3000 * DAY, 'ca'),
  },
];
