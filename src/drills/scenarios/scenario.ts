// A scenario is data: its faults, and what is expected of the cluster meanwhile.
import type { NodeLossTimings } from '../../spec/settings/node-timings.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { MetricQuery } from '../judging/report-model.ts';
import type { FAMILIES } from './families.ts';

/** The cluster's timing profile. */
export type Profile = ClusterSpec['failover'];

export type ScenarioComponent =
  | 'etcd'
  | 'kube-apiserver'
  | 'kube-controller-manager'
  | 'kube-scheduler'
  | 'kubelet'
  | 'containerd'
  | 'haproxy'
  | 'keepalived'
  | 'cilium-agent'
  | 'cilium-operator';

/** Components that use leader election. */
export type LeaderElectedComponent = 'kube-scheduler' | 'kube-controller-manager' | 'cilium-operator';

/** How the users of the drill's application reach it (probes/application.ts). */
export type ApplicationKind = 'load-balancer' | 'gateway' | 'stateful-set';

/**
 * Which machines a fault hits. Decided just before the injection, using the seed for random choices. A fault never
 * chooses a machine that an earlier fault of the scenario has hit.
 */
export type Target =
  /** minority: as many as may fail. loadbalancer: the control planes, if there are no separate balancers. */
  | {
      readonly pick: 'one' | 'minority' | 'majority' | 'all';
      readonly of: 'control-plane' | 'worker' | 'etcd' | 'loadbalancer';
    }
  /** The machine of the etcd leader, or of the holder of a lease. */
  | { readonly pick: 'leader'; readonly of: 'etcd' | LeaderElectedComponent }
  /** A machine that is not the leader. `on`: a control plane, even with external etcd. */
  | {
      readonly pick: 'follower';
      readonly of: 'etcd' | LeaderElectedComponent;
      readonly on?: 'control-plane';
    }
  | { readonly pick: 'vip-holder' | 'vip-backup' }
  /** The drill deploys such an application, and probes it. This is the node that its client depends on. */
  | { readonly pick: 'application'; readonly of: ApplicationKind }
  /** All machines of that many zones. */
  | { readonly pick: 'zones'; readonly count: number };

export interface FaultCall {
  /** The fault's name in faults/index.ts. */
  readonly fault: string;
  readonly target: Target;
  /** Milliseconds after the steady state. */
  readonly atMs: number;
  /** Duration. Absent: the fault heals itself, like a killed process that is restarted. */
  readonly forMs?: number;
  /** The fault lasts until everything is measured, but no longer than this. */
  readonly atMostMs?: number;
  /** For the fault: `{ component: 'etcd', signal: 'KILL' }`. */
  readonly options?: Readonly<Record<string, string | number>>;
}

/** A limit for each profile, or one for both; in the unit of the metric. */
export type Limit = number | Readonly<Record<Profile, number>>;

export interface Expectation {
  readonly title: string;
  readonly metric: MetricQuery;
  readonly atMost?: Limit;
  readonly atLeast?: Limit;
  /** `atMost` includes these timings of the profile. A cluster's own take their place. */
  readonly includes?: readonly (keyof NodeLossTimings)[];
  /** Where the limit comes from: `etcd tuning guide`. */
  readonly source: string;
}

export type Family = keyof typeof FAMILIES;

/** What a cluster needs for a scenario to make sense. */
export interface Prerequisites {
  readonly controlPlanes?: number;
  /** etcd members, stacked or external. */
  readonly members?: number;
  /** etcd on control planes: the limits assume that both fail together. */
  readonly stackedEtcd?: true;
  /** The faults must break the etcd quorum, whatever the seed chooses. */
  readonly quorumLoss?: true;
  readonly workers?: number;
  /** Workers, and control planes that run ordinary pods. */
  readonly workloadNodes?: number;
  readonly zones?: number;
  /** An add-on, by its switch in cluster.yaml. */
  readonly setting?: 'services.addresses' | 'gateway';
  /** A virtual IP that at least two machines can hold. control-plane: the holders must be control planes. */
  readonly vip?: true | 'control-plane';
  readonly balancer?: 'haproxy';
  readonly nodeLocal?: true;
  readonly podNetwork?: 'cilium';
  /** A machine with its own clock: local machines share the host's. */
  readonly ownClock?: true;
  /** Machines that quorate can switch off: over SSH, it only simulates a power cut. */
  readonly realPowerCut?: true;
}

export interface Scenario {
  /** For the command line: `api-server-kill`. */
  readonly name: string;
  readonly title: string;
  readonly family: Family;
  /** Suites: `ci`. */
  readonly tags?: readonly string[];
  /** What happens, what takes over, what clients should see. */
  readonly description: string;
  /** Claims that a pass proves: `one API server fails, requests still work`. */
  readonly proves: readonly string[];
  readonly needs: Prerequisites;
  /** Causes more failures than any cluster tolerates: runs only with --beyond-tolerance. */
  readonly beyondTolerance?: boolean;
  /** gather-roles: the virtual IP, the etcd leader and both leases are moved to one machine first. */
  readonly prepare?: 'gather-roles';
  readonly faults: readonly FaultCall[];
  /** Lowers the probe rate, to leave CPU time for the cluster. */
  readonly lightProbes?: boolean;
  /** Minimum time to keep probing after the last fault, milliseconds. */
  readonly observeMs: number;
  /** How long to wait for metrics that have no value yet; milliseconds. */
  readonly deadlineMs: number;
  readonly expects: readonly Expectation[];
}
