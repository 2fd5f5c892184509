// Alerts about monitoring itself.
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert, downTargets } from './alert.ts';
import { UNLESS_MACHINE_DOWN } from './machines.ts';

const RUNBOOK = 'monitoring-trouble';

export function selfMonitoringRules(): readonly AlertRule[] {
  // These have their own alerts.
  const others = [JOBS.etcd, JOBS.apiServer, JOBS.haproxy].join('|');
  return [
    alert('TargetDown', {
      severity: 'warning',
      for: '10m',
      expr: `${downTargets(`{job!~"${others}"}`)} ${UNLESS_MACHINE_DOWN}`,
      summary: 'Prometheus cannot read metrics from {{ $labels.job }} on {{ $labels.instance }}',
      description:
        'The component is not running, or Prometheus cannot reach it. Alerts that need its metrics cannot fire. The first command of the runbook shows the reason.',
      runbook: RUNBOOK,
    }),
    alert('AlertsNotSent', {
      severity: 'warning',
      for: '5m',
      // Counted for each Alertmanager: one that accepts the alerts is enough.
      expr: 'min by (instance) (rate(prometheus_notifications_dropped_total[5m])) > 0',
      summary: 'Prometheus {{ $labels.instance }} cannot deliver alerts to any Alertmanager',
      description:
        'You get no notifications, unless the other replica can deliver them. Start with the pods in the namespace quorate-monitoring.',
      runbook: RUNBOOK,
    }),
    alert('Watchdog', {
      severity: 'none',
      expr: 'vector(1)',
      summary: 'Alerts are delivered',
      description:
        'This alert always fires. Send it to a service that notifies you when it stops: then Prometheus, Alertmanager or the delivery is broken.',
      runbook: RUNBOOK,
    }),
  ];
}
