// What a valid cluster.yaml for real hosts still lacks for production. `validate` prints one line for each.

import type { Finding } from '../cluster/findings/finding.ts';
import { DEFAULTS } from '../spec/defaults.ts';
import { cidrContains, cidrOf, formatCidr, parseIPv4 } from '../spec/network/cidr.ts';
import { appliesIn, type OfPart } from '../spec/owners.ts';
import { type ClusterSpec, loadBalancers } from '../spec/types.ts';
import { isLocal } from './host/types.ts';

const NOTES: readonly (OfPart & { readonly note: (spec: ClusterSpec) => Finding | undefined })[] = [
  { note: virtualIpNote },
  { note: backupNote },
  // The file of an adopted cluster cannot say what monitors it.
  { note: monitoringNote, part: 'monitoring' },
];

export function productionNotes(spec: ClusterSpec): readonly Finding[] {
  return isLocal(spec) ? [] : NOTES.filter(appliesIn(spec)).flatMap(({ note }) => note(spec) ?? []);
}

const USUAL_PREFIX_LENGTH = 24;
/** The largest private network. */
const MIN_PREFIX_LENGTH = 8;

/** The file has no netmasks, so only `doctor` can be sure. */
function virtualIpNote(spec: ClusterSpec): Finding | undefined {
  const vip = parseIPv4(spec.endpoint.vip ?? '');
  if (vip === undefined) return undefined;
  const outside = (length: number) =>
    loadBalancers(spec).filter(({ address }) => !cidrContains(cidrOf(vip, length), parseIPv4(address) ?? vip));
  let length = USUAL_PREFIX_LENGTH;
  const names = outside(length).map(({ name }) => name);
  if (names.length === 0) return undefined;
  while (outside(length).length > 0) length -= 1;
  const doubt =
    length < MIN_PREFIX_LENGTH
      ? 'but the addresses are unrelated'
      : `which would be ${formatCidr(cidrOf(vip, length))} or larger`;
  return {
    id: 'virtual-ip-network',
    severity: 'note',
    title: `the virtual IP ${spec.endpoint.vip} must share a network with ${names.join(', ')}, ${doubt}; for several subnets, set loadBalancer.type: none; run quorate doctor`,
    command: 'quorate doctor',
    kind: 'inspect',
    more: 'docs/concepts/load-balancers.md',
  };
}

function backupNote({ etcd }: ClusterSpec): Finding | undefined {
  const { s3, directory } = etcd.snapshots;
  if (s3 !== undefined) return undefined;
  const unless = directory === DEFAULTS.snapshotDirectory ? '' : `, unless ${directory} is a network file system`;
  const title = `backups never leave the control planes${unless}; set etcd.snapshots.s3`;
  return { id: 'backups-not-copied', severity: 'note', title, more: 'docs/guides/backup-and-restore.md' };
}

/** Charts that bring a Prometheus or a compatible server. */
const MONITORING_CHART =
  /(^|\/)(kube-prometheus(-stack)?|prometheus|victoria-metrics-k8s-stack)(-v?\d[^/]*|[:@][^/]*)?\/?$/;

function monitoringNote(spec: ClusterSpec): Finding | undefined {
  const { enabled, alertmanagerConfig } = spec.monitoring;
  const more = 'docs/guides/monitoring.md';
  if (enabled && alertmanagerConfig !== undefined) return undefined;
  if (enabled)
    return {
      id: 'alerts-not-sent',
      severity: 'note',
      title: 'alerts reach nobody; set monitoring.alertmanagerConfig',
      more,
    };
  if (spec.addons?.some(({ chart = '' }) => MONITORING_CHART.test(chart))) return undefined;
  const title = 'nothing monitors the cluster; set monitoring.enabled, or use your own Prometheus';
  return { id: 'not-monitored', severity: 'note', title, more };
}
