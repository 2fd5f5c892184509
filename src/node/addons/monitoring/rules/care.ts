// Alerts about certificates, backups and rehearsals.

import { CA_TTL_MS } from '../../../../pki/certificate.ts';
import { CA_WARNING_DAYS } from '../../../../pki/chain.ts';
import { CA_FIELDS, CA_NAMES } from '../../../../pki/names.ts';
import { RENEW_BELOW_DAYS } from '../../../../pki/problems.ts';
import type { ClusterSpec } from '../../../../spec/types.ts';
import { maxBackupAgeMs } from '../../../thresholds.ts';
import { JOBS, MACHINE_METRICS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert } from './alert.ts';

const DAY_SECONDS = 86_400;
/** Machines try to renew every day below RENEW_BELOW_DAYS. Two attempts have failed by then. */
const SOON_DAYS = RENEW_BELOW_DAYS - 2;
const VERY_SOON_DAYS = 7;
/** A restore should be tested every quarter. */
const REHEARSAL_DAYS = 90;

/** A schedule such as 29 February has no period, and no alert for a missing backup. */
export function maintenanceRules(spec: ClusterSpec): readonly AlertRule[] {
  const maxAgeMs = maxBackupAgeMs(spec);
  return [
    ...certificateRules(),
    ...(spec.pki === undefined ? [] : [caEndsSoon()]),
    ...(Number.isFinite(maxAgeMs) ? [backupMissing(maxAgeMs / 1000)] : []),
    backupFailed(),
    ...rehearsalRules(spec),
  ];
}

function certificateRules(): readonly AlertRule[] {
  // Only the first certificate of a machine to expire: one command renews them all.
  const left = `(min by (instance) (${MACHINE_METRICS.certificateNotAfter}) - time())`;
  const summary = 'A certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}';
  return [
    alert('CertificateEndsSoon', {
      severity: 'warning',
      expr: `${left} < ${SOON_DAYS * DAY_SECONDS} and ${left} >= ${VERY_SOON_DAYS * DAY_SECONDS}`,
      summary,
      description: `Machines renew their certificates ${RENEW_BELOW_DAYS} days before they expire. This machine has not. Start with: quorate certs list --expiring-within 30d.`,
      runbook: 'certificates-expired',
    }),
    alert('CertificateEndsVerySoon', {
      severity: 'critical',
      expr: `${left} < ${VERY_SOON_DAYS * DAY_SECONDS}`,
      summary,
      description:
        'Components that use the certificate will stop working. A negative time means that it has expired. Start with: quorate certs renew.',
      runbook: 'certificates-expired',
    }),
    alert('CertificateRenewalFailed', {
      severity: 'warning',
      for: '5m',
      expr: `${MACHINE_METRICS.renewalOk} == 0`,
      summary: '{{ $labels.instance }} could not renew its certificates',
      description:
        'The machine retries every day. Start with: journalctl -u quorate-renew-certificates on the machine.',
      runbook: 'certificates-expired',
    }),
  ];
}

/** A chain file begins with the certificate that expires first. */
function caEndsSoon(): AlertRule {
  const cas = `${MACHINE_METRICS.certificateNotAfter}{name=~"(${CA_NAMES.join('|')})(-chain)?"}`;
  return alert('CaEndsSoon', {
    severity: 'warning',
    expr: `min(${cas}) - time() < ${CA_WARNING_DAYS * DAY_SECONDS}`,
    summary: 'A CA of the cluster, or one of its issuers, expires in {{ $value | humanizeDuration }}',
    description: `Nothing renews a CA. Ask your PKI team for the next one, then rotate. Only in clusters with spec.pki. Start with: quorate certs list --expiring-within ${CA_WARNING_DAYS}d.`,
    runbook: 'certificates-expired',
  });
}

/** Until the first success, the age counts from `beginning`, so that a new cluster does not alert at once. */
function longerAgo(metric: string, beginning: string, seconds: number): string {
  return `time() - (max(${metric}) or ${beginning}) > ${seconds}`;
}

/** When the oldest etcd member started. Empty without machine metrics, because backups cannot be seen then. */
const ETCD_STARTED = `min(process_start_time_seconds{job="${JOBS.etcd}"}) and on () count(${MACHINE_METRICS.certificateNotAfter}) > 0`;

/** The age of a CA that quorate has made. etcd's start time is the last resort: every upgrade resets it. */
function clusterCreated({ pki }: ClusterSpec): string {
  const name = CA_NAMES.find((one) => pki?.[CA_FIELDS[one]] === undefined);
  if (name === undefined) return ETCD_STARTED;
  return `min(${MACHINE_METRICS.certificateNotAfter}{name="${name}"}) - ${CA_TTL_MS / 1000}`;
}

function backupMissing(seconds: number): AlertRule {
  return alert('BackupMissing', {
    severity: 'critical',
    for: '5m',
    expr: longerAgo(MACHINE_METRICS.backupLastSuccess, ETCD_STARTED, seconds),
    summary: 'The newest backup is {{ $value | humanizeDuration }} old, twice as long as the schedule allows',
    description: 'A restore would lose all changes since then. Start with: quorate backup list.',
    runbook: 'backups-failing',
  });
}

function backupFailed(): AlertRule {
  return alert('BackupFailed', {
    severity: 'warning',
    for: '5m',
    expr: `${MACHINE_METRICS.backupOk} == 0`,
    summary: 'The last backup on {{ $labels.instance }} failed',
    description:
      'Backups on other machines may have succeeded. Start with: quorate status, which shows the reason under Backups.',
    runbook: 'backups-failing',
  });
}

function rehearsalRules(spec: ClusterSpec): readonly AlertRule[] {
  return [
    alert('RehearsalFailed', {
      severity: 'warning',
      // All control planes report the result, but a machine that was down at the time reports an older result.
      expr: `avg(${MACHINE_METRICS.rehearsalOk}) < 0.5`,
      summary: 'The last test restore of a backup failed',
      description: 'This backup could not restore the cluster. Start with: quorate backup rehearse latest.',
      runbook: 'rehearse',
    }),
    alert('RehearsalOverdue', {
      severity: 'warning',
      expr: longerAgo(MACHINE_METRICS.rehearsalLastSuccess, clusterCreated(spec), REHEARSAL_DAYS * DAY_SECONDS),
      summary: 'No backup has been test-restored for {{ $value | humanizeDuration }}',
      description:
        'Test that a backup restores. This takes about a minute and does not touch the cluster: quorate backup rehearse latest.',
      runbook: 'rehearse',
    }),
  ];
}
