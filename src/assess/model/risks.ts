// Risks that no simulated failure shows, such as expiring certificates and differing flags.

import { count } from '../../core/terminal/format.ts';
import { AVAILABILITY_ANNOTATION, HIDDEN_VALUE, type RecordedCronJob } from '../recording.ts';
import { type Cluster, isSeen, itemsOf, keyOf, workloadsOf } from './cluster.ts';
import { clientsOf, targetOf } from './control-plane/clients.ts';
import { ODD_MEMBERS, REPAIR_CONTROL_PLANE, repoint } from './control-plane/control-plane.ts';
import {
  COMPONENTS,
  type Component,
  configMap,
  type Instance,
  KUBEADM_CONFIG,
  layoutOf,
} from './control-plane/layout.ts';
import type { Remedy, RiskDraft } from './effects.ts';
import { cloudNativePgRisks } from './failures/cloudnative-pg.ts';
import { downNow } from './failures/down.ts';
import { onlyZone } from './failures/failures.ts';
import { nameOf } from './fixes/remedies.ts';
import { annotationOf, DECLARABLE } from './patterns.ts';
import { unavailableWebhooks } from './webhooks.ts';

const DAY_MS = 86_400_000;
const CERTIFICATE_DAYS = { warning: 30, critical: 7 };
const BACKUP_DAYS = 7;

function warning(code: string, message: string, ...remedies: readonly Remedy[]): RiskDraft {
  return { code, severity: 'warning', message, remedies };
}

const names = (all: readonly { name: string }[]): string => all.map(({ name }) => name).join(', ');

function etcdRisks(cluster: Cluster): RiskDraft[] {
  const { instances } = layoutOf(cluster);
  const { length } = instances.etcd;
  const even = `etcd has ${length} members, which survive no more failures than ${length - 1} would`;
  const unhealthy = COMPONENTS.flatMap((component) => {
    const down = instances[component].filter(({ healthy }) => !healthy);
    return down.length === 0 ? [] : [`${component} on ${names(down)}`];
  });
  const inside = instances.etcd.filter(({ node }) => node !== undefined);
  const strays =
    isSeen(cluster.recording, 'nodes') && inside.length > length / 2 ? instances.etcd.filter(({ node }) => !node) : [];
  return [
    ...(length > 0 && length % 2 === 0 ? [warning('etcd-even', even, ODD_MEMBERS)] : []),
    ...(unhealthy.length > 0
      ? [warning('control-plane-unhealthy', `not healthy: ${unhealthy.join('; ')}`, REPAIR_CONTROL_PLANE)]
      : []),
    ...(cluster.recording.evidence?.etcdMembers ? strays : []).map(({ name }) =>
      warning('etcd-without-node', `etcd member ${name} votes and has no Node`, {
        id: `member/${name}`,
        title: `Remove etcd member ${name}, or join its machine`,
      }),
    ),
  ];
}

function addressRisks(cluster: Cluster): RiskDraft[] {
  const risks = clientsOf(cluster)
    .filter(({ target }) => target.kind === 'outside')
    .map((client): RiskDraft => {
      const who = client.kind === 'kubelets' ? 'kubelets lose' : `${keyOf(client.subject)} loses`;
      const message = `${who} the API with one machine: ${client.source} has ${client.host}, one of several API servers`;
      return {
        code: 'api-address',
        severity: client.kind === 'pods' ? 'warning' : 'critical',
        subject: client.subject,
        message,
        remedies: [repoint(client)],
      };
    });
  const { apiHost } = cluster.recording;
  const target = apiHost === undefined ? undefined : targetOf(cluster, apiHost);
  const isOne = target?.kind === 'outside' || (target && 'nodes' in target && target.nodes.length === 1);
  if (!isOne || layoutOf(cluster).instances['kube-apiserver'].length < 2) return risks;
  const remedy = { id: 'kubeconfig', title: 'Put a load-balanced address of the API into the kubeconfig' };
  return [
    ...risks,
    warning('kubeconfig-address', `the kubeconfig stops working with one machine: its server is ${apiHost}`, remedy),
  ];
}

function certificateRisks(cluster: Cluster): RiskDraft[] {
  const { evidence, recordedAt } = cluster.recording;
  const { distribution } = layoutOf(cluster);
  const commands: Partial<Record<typeof distribution, string[]>> = {
    quorate: ['quorate', 'certs', 'renew'],
    kubeadm: ['kubeadm', 'certs', 'renew', 'all'],
  };
  const command = commands[distribution];
  const renew = {
    id: 'certificates',
    title: 'Renew the certificates of the control planes',
    ...(command && { command }),
  };
  return (evidence?.certificates ?? []).flatMap(({ name, notAfter, source }): RiskDraft[] => {
    const days = (Date.parse(notAfter) - Date.parse(recordedAt)) / DAY_MS;
    // A provider renews the certificates of its control plane.
    if (!(days < CERTIFICATE_DAYS.warning) || (distribution === 'managed' && source !== 'kubeconfig' && days > 0))
      return [];
    const when =
      days < 0 ? 'has expired' : days < 1 ? 'expires within a day' : `expires in ${count(Math.floor(days), 'day')}`;
    const isCritical = days < CERTIFICATE_DAYS.critical && source !== 'kubeconfig';
    const remedy = source === 'kubeconfig' ? { id: 'client-certificate', title: 'Get a new kubeconfig' } : renew;
    return [
      {
        ...warning('certificate-expiry', `the certificate of ${name} ${when}`, remedy),
        subject: { kind: 'Certificate', name },
        ...(isCritical && { severity: 'critical' }),
      },
    ];
  });
}

/** Flags that name the machine, or record how it joined. */
const OWN_FLAG = /^(name|advertise-.*|bind-address|etcd-servers|initial-.*|listen-.*)$/;
/** kubeadm writes these flags only if kubeadm-config has them. */
const ADDED_FLAG =
  /^(encryption-provider-config|audit-.*|oidc-.*|authentication-config|admission-control-config-file)$/;

function differingFlags(component: Component, copies: readonly Instance[]): RiskDraft[] {
  const flags = [...new Set(copies.flatMap((copy) => Object.keys(copy.flags ?? {})))].filter(
    (flag) => !OWN_FLAG.test(flag),
  );
  return flags.sort().flatMap((flag): RiskDraft[] => {
    const values = copies.map((copy) => copy.flags?.[flag]);
    if (new Set(values).size < 2) return [];
    const shown = (value: string | undefined) =>
      value === undefined ? 'not set' : value === HIDDEN_VALUE ? 'set' : value;
    const where = [...new Set(values)].map(
      (value) => `${shown(value)} on ${names(copies.filter((_, index) => values[index] === value))}`,
    );
    const remedy = { id: `flags/${component}`, title: `Give ${component} the same flags on every control plane` };
    // An API server without the keys cannot read what the others write.
    const severity = flag === 'encryption-provider-config' ? 'critical' : 'warning';
    const subject = { kind: 'Flag', name: `--${flag} of ${component}` };
    return [{ ...warning('flags-differ', `${subject.name} differs: ${where.join('; ')}`, remedy), subject, severity }];
  });
}

function flagRisks(cluster: Cluster): RiskDraft[] {
  const { instances, distribution } = layoutOf(cluster);
  const withFlags = (component: Component) => instances[component].filter(({ flags }) => flags !== undefined);
  const differing = COMPONENTS.flatMap((component) => differingFlags(component, withFlags(component)));
  const config = configMap(cluster, KUBEADM_CONFIG);
  if (config === undefined || distribution === 'quorate') return differing;
  const running = new Set(withFlags('kube-apiserver').flatMap(({ flags }) => Object.keys(flags ?? {})));
  const byHand = [...running].filter(
    (flag) => ADDED_FLAG.test(flag) && config.extraArgs?.['kube-apiserver']?.[flag] === undefined,
  );
  if (byHand.length === 0) return differing;
  const message = `kubeadm-config lacks ${byHand.map((flag) => `--${flag}`).join(', ')} of kube-apiserver: unless a patch adds them, the next upgrade or join drops them`;
  return [
    ...differing,
    warning('flags-by-hand', message, { id: 'kubeadm-config', title: "Add the API server's flags to kubeadm-config" }),
  ];
}

/** Whether the CronJob seems to take etcd snapshots or to back up all objects. */
function isBackup({ name, images }: RecordedCronJob): boolean {
  return /etcd|velero|talos-backup/.test([name, ...images].join(' ')) && !/defrag|compact/.test(name);
}

/** What is known about backups of etcd. `default`: the distribution takes snapshots unless told not to. */
export function backupStatusOf(cluster: Cluster): 'provider' | 'known' | 'tool' | 'default' | 'unseen' | 'none' {
  const { recording, groups } = cluster;
  const { distribution, datastore, location } = layoutOf(cluster);
  if (distribution === 'managed') return 'provider';
  if (recording.evidence?.backup?.unverified) return 'tool';
  if (
    recording.evidence?.backup?.scheduled ||
    itemsOf(recording, 'cronJobs').some((job) => isBackup(job) && !job.suspend)
  )
    return 'known';
  if (
    groups.some(({ spec }) =>
      spec.images?.some((image) => /velero|kasten|backup-restore-operator|etcdbrctl/.test(image)),
    )
  )
    return 'tool';
  if ((distribution === 'k3s' || distribution === 'rke2') && datastore === 'etcd') return 'default';
  if (recording.evidence?.backup === undefined && distribution === 'quorate') return 'default';
  return recording.evidence?.backup ||
    (location === 'nodes' && isSeen(recording, 'cronJobs') && isSeen(recording, 'pods'))
    ? 'none'
    : 'unseen';
}

function backupRisks(cluster: Cluster): RiskDraft[] {
  const { recording } = cluster;
  const evidence = backupStatusOf(cluster);
  if (evidence === 'none') {
    const message = recording.evidence?.backup
      ? 'no backup is scheduled'
      : 'no sign of a backup: no CronJob or tool in the cluster saves its state. A timer on a host would not be seen';
    return [
      warning('no-backup', message, { id: 'backup', title: 'Back up the datastore on a schedule, to another machine' }),
    ];
  }
  const times = [
    recording.evidence?.backup?.newest,
    ...itemsOf(recording, 'cronJobs')
      .filter(isBackup)
      .map((job) => job.lastSuccessfulTime),
  ];
  const newest = Math.max(...times.flatMap((time) => (time === undefined ? [] : [Date.parse(time)])));
  const days = Math.floor((Date.parse(recording.recordedAt) - newest) / DAY_MS);
  if (evidence !== 'known' || days <= BACKUP_DAYS) return [];
  const message = Number.isFinite(days)
    ? `the newest backup is ${days} days old`
    : 'no scheduled backup has succeeded yet';
  return [warning('old-backup', message, { id: 'backup', title: 'Make a backup, and check its schedule' })];
}

function webhookRisks(cluster: Cluster): RiskDraft[] {
  return unavailableWebhooks(cluster).map(({ webhook: { kind, configuration, name, service } }) => ({
    code: 'webhook-down',
    severity: 'critical',
    subject: { kind, name: configuration },
    message: `webhook ${name} rejects new pods: its Service ${service} has no ready pod`,
    remedies: [{ id: `dead-webhook/${configuration}`, title: `Repair or delete ${kind} ${configuration}` }],
  }));
}

function zoneRisks(cluster: Cluster): RiskDraft[] {
  const zone = cluster.nodes.size > 1 ? onlyZone(cluster) : undefined;
  return zone === undefined
    ? []
    : [warning('single-zone', `all nodes are in zone ${zone}, so its loss stops everything`)];
}

function annotationRisks(cluster: Cluster): RiskDraft[] {
  return workloadsOf(cluster).flatMap((workload) => {
    const value = annotationOf(workload);
    if (value === undefined || DECLARABLE.some((one) => one === value)) return [];
    const message = `${nameOf(workload)} has ${AVAILABILITY_ANNOTATION}: ${value}, which is none of ${DECLARABLE.join(', ')}`;
    return { ...warning('annotation', message), subject: workload.name };
  });
}

export function risksOf(cluster: Cluster): RiskDraft[] {
  const checks = [
    downNow,
    etcdRisks,
    addressRisks,
    certificateRisks,
    flagRisks,
    backupRisks,
    webhookRisks,
    zoneRisks,
    cloudNativePgRisks,
    annotationRisks,
  ];
  const all = checks.flatMap((check) => check(cluster));
  return all.sort((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'));
}
