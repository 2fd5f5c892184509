// Names that scraping, alerts and dashboards share.
import { nthAddress, parseCidr } from '../../../spec/network/cidr.ts';
import type { ClusterSpec } from '../../../spec/types.ts';

export const MONITORING_NAMESPACE = 'quorate-monitoring';

/** Upstream's default ports. */
export const PROMETHEUS_PORT = 9090;
export const ALERTMANAGER_PORT = 9093;

/**
 * The label `job`, as in kube-prometheus-stack, so that other people's rules and dashboards fit. `instance` is the
 * machine's name.
 */
export const JOBS = {
  etcd: 'etcd',
  apiServer: 'apiserver',
  controllerManager: 'kube-controller-manager',
  scheduler: 'kube-scheduler',
  kubelet: 'kubelet',
  haproxy: 'haproxy',
  node: 'node-exporter',
  prometheus: 'prometheus',
  alertmanager: 'alertmanager',
  ciliumAgent: 'cilium-agent',
  ciliumOperator: 'cilium-operator',
  hubble: 'hubble',
} as const;

/** What scripts on machines report through the node exporter. Times are seconds since the epoch. */
export const MACHINE_METRICS = {
  /** Labels: `path`, and `name` as in kubeadm (apiserver, etcd/peer, admin.conf). */
  certificateNotAfter: 'quorate_certificate_not_after_seconds',
  /** When the newest snapshot was taken. Absent before the first backup, like all below. */
  backupLastSuccess: 'quorate_backup_last_success_timestamp_seconds',
  /** 0 after a failed attempt, else 1. */
  backupOk: 'quorate_backup_last_attempt_success',
  /** When the last successful rehearsal ended. */
  rehearsalLastSuccess: 'quorate_rehearsal_last_success_timestamp_seconds',
  rehearsalOk: 'quorate_rehearsal_last_attempt_success',
  /** 0 after a failed renewal of certificates, else 1. */
  renewalOk: 'quorate_renewal_last_attempt_success',
  /** 1 while installed updates need a reboot, else 0. */
  rebootRequired: 'quorate_reboot_required',
  /** Label `condition`: Ready, or a pressure. 1 while it is true. Ready is 0 if the node cannot read its Node. */
  nodeCondition: 'quorate_node_condition',
  /** On control planes: the last heartbeat of a fence watcher. */
  fenceWatcherSeen: 'quorate_fence_watcher_last_seen_timestamp_seconds',
  /** With that heartbeat, 1 for each such `node`. */
  fenceCheckFailed: 'quorate_fence_check_failed',
  fenceImpossible: 'quorate_fence_impossible',
  /** API servers that the node's own load balancer can use. 0 while it does not respond. */
  nodeBalancerServers: 'quorate_node_balancer_servers_up',
  /** 1 while this machine holds the virtual IP, else 0. */
  virtualIpHeld: 'quorate_virtual_ip_held',
  /** Counter: how often this machine has taken the virtual IP. */
  virtualIpTaken: 'quorate_virtual_ip_taken_total',
} as const;

/**
 * Fixed addresses, so that machines need neither the API nor DNS. KEP-3070 reserves the lower part of serviceSubnet
 * for this.
 */
export function monitoringServiceIps(spec: ClusterSpec): {
  readonly prometheus: string;
  readonly alertmanager: string;
} {
  const services = parseCidr(spec.networking.serviceSubnet);
  const at = (n: number) => (services && nthAddress(services, n)) ?? '';
  return { prometheus: at(11), alertmanager: at(12) };
}
