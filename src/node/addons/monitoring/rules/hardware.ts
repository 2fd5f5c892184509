// Alerts from the hardware probe.
import { CARRIER_WINDOW_SECONDS, FLAPPING_LOSSES, HARDWARE_METRICS } from '../../../facts/hardware-report.ts';
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert } from './alert.ts';

export function hardwareAlerts(): readonly AlertRule[] {
  return [
    alert('DiskStalled', {
      severity: 'critical',
      expr: `max by (instance) (${HARDWARE_METRICS.stalled}{job="${JOBS.node}"}) >= 60`,
      summary: 'A disk of {{ $labels.instance }} takes no writes',
      description:
        'For a minute, the disk has hung, returned errors or been read-only. The node and its pods may still be Ready. Start with: quorate diagnose.',
      runbook: 'disk-stalled',
    }),
    alert('LinkFlaps', {
      severity: 'warning',
      // Many scrapes fail on such a link.
      expr: `max_over_time(${HARDWARE_METRICS.carrierLosses}{job="${JOBS.node}"}[2m]) >= ${FLAPPING_LOSSES}`,
      summary: 'The link of {{ $labels.instance }} flaps',
      description: `Its network interface has lost the carrier at least ${FLAPPING_LOSSES} times within ${CARRIER_WINDOW_SECONDS / 60} minutes. Start with: quorate diagnose.`,
      runbook: 'link-faulty',
    }),
  ];
}
