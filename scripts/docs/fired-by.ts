// The drill that fires each alert: printed in docs/reference/alerts.md, run by test/support/faults/firing-drills.ts.
import { SCENARIOS } from '../../src/drills/scenarios/index.ts';

export type FiredBy = FiringDrill | { readonly why: string };

export interface FiringDrill {
  /** A scenario of `quorate drill list`. */
  readonly drill: string;
  /** `--hold`: how long the fault has to stay until the alert fires. */
  readonly holdMinutes?: number;
  /** `--repeat`, for alerts that count occurrences. */
  readonly repeat?: number;
}

export function drillArguments({ drill: name, holdMinutes, repeat }: FiringDrill): readonly string[] {
  const isBeyond = SCENARIOS.find((scenario) => scenario.name === name)?.beyondTolerance === true;
  return [
    ...['drill', 'run', name],
    ...(holdMinutes === undefined ? [] : ['--hold', `${holdMinutes}m`]),
    ...(repeat === undefined ? [] : ['--repeat', String(repeat)]),
    ...(isBeyond ? ['--beyond-tolerance'] : []),
  ];
}

const drill = (name: string, holdMinutes: number): FiredBy => ({ drill: name, holdMinutes });
const drills = (repeat: number, name: string): FiredBy => ({ drill: name, repeat });
const none = (why: string): FiredBy => ({ why });

const ONE_OFF = 'control-plane-follower-power-off';
const TWO_OFF = 'control-planes-two-power-off';

export const FIRED_BY: Readonly<Record<string, FiredBy>> = {
  ControlPlaneDown: drill(ONE_OFF, 7),
  MachineDown: drill('worker-power-off', 7),
  DiskStalled: none('freeze a file system of a test machine with `fsfreeze`'),
  LinkFlaps: none('take the switch port of a machine down and up three times'),
  EtcdDiskNearlyFull: drill('etcd-disk-full', 7),
  ReplicasOnOneNode: none('stop all workers but one until their pods have moved, and start them again'),
  RebootRequired: none('create /run/reboot-required on a machine'),
  ClockSkew: drill('clock-forward', 7),

  NodeNotReady: drill('worker-kubelet-stop', 8),
  NodeUnderPressure: none('raise `evictionHard` of a kubelet above what is free'),
  MachineDiskNearlyFull: drill('etcd-disk-full', 7),
  MachineMemoryLow: none('run a pod that takes most of the memory of its node'),
  ConntrackTableNearlyFull: none('lower `net.netfilter.nf_conntrack_max` of a host to just above its count'),

  EtcdQuorumLost: drill(TWO_OFF, 3),
  EtcdNoLeader: drill(TWO_OFF, 3),
  EtcdSurvivesNoFailure: drill(ONE_OFF, 4),
  EtcdMemberDown: drill('etcd-database-damaged', 5),
  EtcdMemberCutOff: drill('network-etcd-blocked', 4),
  EtcdClusterSize: none('use `quorate etcd member remove`'),
  EtcdDatabasesDiffer: none('etcd refuses to start a member with wrong data'),
  EtcdDatabaseNearlyFull: none('it needs 6.4 GiB of data'),
  EtcdDatabaseGrows: none('it needs gigabytes of new data in an hour'),

  EtcdSlowDisk: drill('etcd-follower-disk-slow', 7),
  EtcdSlowCommits: drill('etcd-follower-disk-slow', 12),
  EtcdRequestsFail: drill('etcd-follower-disk-slow', 7),
  EtcdRequestsSlow: none('a member that is slow for ten minutes loses the quorum first'),
  EtcdLeaderChanges: drills(4, 'etcd-move-leader'),
  EtcdPeersSlow: drill('network-loss', 12),
  EtcdProposalsFail: drill(TWO_OFF, 3),
  EtcdMemoryHigh: none('it needs gigabytes of objects or responses'),

  ControlPlaneMemoryHigh: none('it needs gigabytes of objects'),
  LoadBalancerConnectionsHigh: none('it needs thousands of clients'),
  ServiceAddressesLow: none('it needs a Service for most addresses'),

  ApiServersDown: drill(TWO_OFF, 3),
  ApiServerDown: drill('api-server-down', 7),
  ApiServerSlow: drill('etcd-follower-disk-slow', 7),
  ApiServerErrors: drill('etcd-follower-disk-slow', 7),
  ControllerManagerNoLeader: drill(TWO_OFF, 3),
  SchedulerNoLeader: drill(TWO_OFF, 3),
  ControllerManagerLeaderChanges: none('restart the leader four times, or once more than there are control planes'),
  SchedulerLeaderChanges: none('restart the leader four times, or once more than there are control planes'),

  LoadBalancerDown: drill('haproxy-down', 4),
  // Not network-etcd-blocked: the kubelet restarts an API server without etcd before this alert fires.
  LoadBalancerBackendDown: none('block port 6443 of a control plane for one load balancer'),
  NodeBalancerDegraded: none('block port 6443 of a control plane for one node'),
  VirtualIpLost: drill('haproxy-down-everywhere', 3),
  VirtualIpHeldTwice: drill('vip-conflict', 3),
  VirtualIpFlaps: drills(5, 'haproxy-hang'),

  CiliumAgentDown: none('drills stop an agent for less than five minutes'),
  CiliumNodesUnreachable: none('nodes that a drill cuts off also count as down for other alerts'),
  CiliumPolicyRefused: none('create a policy that Cilium cannot load'),
  CiliumPolicyNotApplied: none('it needs an agent that cannot load programs into the kernel'),
  CiliumOperatorDown: none('use `quorate kubectl -- -n kube-system scale deployment cilium-operator --replicas=0`'),

  CertificateEndsSoon: none('new certificates are valid for a year'),
  CertificateEndsVerySoon: drill('api-server-certificate-expired', 5),
  CaEndsSoon: none('only clusters with `spec.pki` have it, and no drill replaces a CA'),
  CertificateRenewalFailed: none('machines renew certificates only 30 days before they expire'),
  BackupMissing: none('it fires after two missed backups'),
  BackupFailed: none('drills do not touch backups'),
  RehearsalFailed: none('it needs a damaged backup'),
  RehearsalOverdue: none('it fires after 90 days'),

  FenceCheckFailed: none('give a fence device a wrong password'),
  NodeCannotBeFenced: none('unplug a worker that has no second fence device'),
  FenceWatcherDown: none('stop `quorate node fence --watch`'),

  TargetDown: drill('worker-kubelet-stop', 12),
  AlertsNotSent: none('the alert could not be delivered; Watchdog covers this case'),
  Watchdog: none('it always fires'),
};
