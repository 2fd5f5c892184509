// One notification for each cause: while one alert fires, Alertmanager suppresses its consequences.
import type { ClusterSpec } from '../../../../spec/types.ts';
import { JOBS } from '../names.ts';

/** An entry of `inhibit_rules` in Alertmanager's configuration. */
export interface InhibitRule {
  readonly source_matchers: readonly string[];
  readonly target_matchers: readonly string[];
  /** Labels that must have the same value in both. */
  readonly equal?: readonly string[];
}

const inhibit = (source: string, targets: readonly string[], equal?: readonly string[]): InhibitRule => ({
  source_matchers: [`alertname="${source}"`],
  target_matchers: [`alertname=~"${targets.join('|')}"`],
  ...(equal === undefined ? {} : { equal }),
});

/** Without an API server, only node exporters still answer Prometheus. */
const inhibitTargets = (source: string): InhibitRule => ({
  source_matchers: [`alertname="${source}"`],
  target_matchers: ['alertname="TargetDown"', `job!="${JOBS.node}"`],
});

/** Hubble is part of the agent. */
const HUBBLE_DOWN: InhibitRule = {
  source_matchers: ['alertname="CiliumAgentDown"'],
  target_matchers: ['alertname="TargetDown"', `job=~"${JOBS.ciliumAgent}|${JOBS.hubble}"`],
  equal: ['instance'],
};

const MEMBERS = ['EtcdMemberDown', 'EtcdMemberCutOff', 'EtcdClusterSize'];
/** Consequences of missing API servers: leaders and kubelets cannot renew their leases. */
const NO_API = [
  'ApiServerDown',
  'ApiServerSlow',
  'ApiServerErrors',
  ...['ControllerManager', 'Scheduler'].flatMap((name) => [`${name}NoLeader`, `${name}LeaderChanges`]),
  'NodeNotReady',
];
/** Consequences of an etcd that accepts no writes: API servers are not ready, and exit. */
const NO_WRITES = [
  'EtcdSurvivesNoFailure',
  'EtcdLeaderChanges',
  'EtcdRequestsFail',
  'EtcdProposalsFail',
  'ApiServersDown',
  ...NO_API,
  'LoadBalancerBackendDown',
  ...MEMBERS,
];

/** Which alert suppresses which others. A suppressed alert still suppresses its own consequences. */
export function inhibitions({ etcd, networking, loadBalancer }: ClusterSpec): readonly InhibitRule[] {
  return [
    // A load balancer without API servers gives up the virtual IP.
    inhibit('EtcdQuorumLost', ['EtcdNoLeader', 'VirtualIpLost', ...NO_WRITES]),
    inhibit('EtcdNoLeader', NO_WRITES),
    // With external etcd, a control plane that is down is a separate cause.
    inhibit('EtcdSurvivesNoFailure', [...MEMBERS, ...(etcd.topology === 'stacked' ? ['ControlPlaneDown'] : [])]),
    inhibit('ApiServersDown', ['ControlPlaneDown', ...NO_API]),
    ...['EtcdQuorumLost', 'EtcdNoLeader', 'ApiServersDown'].map(inhibitTargets),
    // An API server is not ready without the etcd member of its machine.
    inhibit('EtcdMemberDown', ['ApiServerDown', 'LoadBalancerBackendDown'], ['instance']),
    inhibit('EtcdMemberCutOff', ['ApiServerDown', 'LoadBalancerBackendDown'], ['instance']),
    inhibit('EtcdSlowDisk', ['EtcdSlowCommits', 'EtcdRequestsSlow', 'ApiServerSlow'], ['instance']),
    inhibit('EtcdDiskNearlyFull', ['MachineDiskNearlyFull'], ['instance']),
    // With a balancer on each node, kubelets do not need the virtual IP.
    inhibit('VirtualIpLost', ['LoadBalancerDown', ...(loadBalancer.nodeLocal ? [] : ['NodeNotReady'])]),
    inhibit('CertificateRenewalFailed', ['CertificateEndsSoon'], ['instance']),
    inhibit('BackupMissing', ['BackupFailed']),
    inhibit('RehearsalFailed', ['RehearsalOverdue']),
    ...(networking.cni === 'cilium' ? [HUBBLE_DOWN] : []),
  ];
}
