// Faults, prerequisites and limits that many scenarios share.
import type {
  Expectation,
  FaultCall,
  LeaderElectedComponent,
  Limit,
  Prerequisites,
  Profile,
  ScenarioComponent,
  Target,
} from './scenario.ts';

/** A fault that begins at once. Without `forMs` it heals itself. */
export const inject = (fault: string, target: Target, options?: FaultCall['options'], forMs?: number): FaultCall => ({
  fault,
  target,
  atMs: 0,
  ...(forMs === undefined ? {} : { forMs }),
  ...(options === undefined ? {} : { options }),
});

export const signal = (target: Target, component: ScenarioComponent, word: 'KILL' | 'TERM' | 'STOP', forMs?: number) =>
  inject('process-signal', target, { component, signal: word }, forMs);

export const stop = (target: Target, component: ScenarioComponent, forMs: number) =>
  inject('process-stop', target, { component }, forMs);

export const powerOff = (target: Target, forMs: number) => inject('power-off', target, undefined, forMs);

export const LEADER: Target = { pick: 'leader', of: 'etcd' };
export const FOLLOWER: Target = { pick: 'follower', of: 'etcd' };
export const VIP_HOLDER: Target = { pick: 'vip-holder' };
export const ONE_CONTROL_PLANE: Target = { pick: 'one', of: 'control-plane' };

/** Whichever control plane fails, an API server and a quorum remain. */
export const NEEDS_REDUNDANCY = { controlPlanes: 2, members: 3 } as const satisfies Prerequisites;

/** One limit for each profile. */
export const perProfile = (defaults: number, fast: number): Readonly<Record<Profile, number>> => ({
  default: defaults,
  fast,
});

const SERIES: Readonly<Record<string, string>> = {
  'api-write-new': 'writes through the VIP, new connections',
  'api-read-new': 'reads through the VIP, new connections',
  'api-write-reused': 'writes through the VIP, reused connections',
  'api-read-reused': 'reads through the VIP, reused connections',
  'nodeport-new': 'requests to the workload, new connections',
  application: 'requests to the application, new connections',
  'server-read-*-new': 'reads from each API server',
  'policy-allowed': 'connections that the policy allows before and after',
  'policy-old': 'connections that only the old policy allows',
  'etcd-write-*': 'writes to each etcd member',
};

export const outage = (series: string, atMost: Limit, source: string): Expectation => ({
  title: `longest outage: ${SERIES[series] ?? series}`,
  metric: { name: 'outage', series },
  atMost,
  source,
});

export const outageDuringFault = (series: string, atMost: Limit, source: string): Expectation => ({
  title: `longest outage during the fault: ${SERIES[series] ?? series}`,
  metric: { name: 'outage', series, during: 'fault' },
  atMost,
  source,
});

/** Machines that are not targets keep working. Each is probed directly, bypassing the load balancers. */
export const OTHERS_UNAFFECTED: readonly Expectation[] = ['server-read-*-new', 'etcd-write-*'].map((series) => ({
  title: `longest outage of the other machines during the fault: ${SERIES[series]}`,
  metric: { name: 'outage', series, on: 'others', during: 'fault' },
  atMost: perProfile(5_000, 4_000),
  source: 'one to two election timeouts, and two requests that time out after 1 s, sent once a second',
}));

/** Proof that the fault worked: its targets acknowledge nothing for this long. */
export const targetsUnavailable = (atLeast: number, source: string): Expectation => ({
  title: `longest outage of the targets during the fault: ${SERIES['etcd-write-*']}`,
  metric: { name: 'outage', series: 'etcd-write-*', on: 'targets', during: 'fault' },
  atLeast,
  source,
});

export const outageOnRecovery = (atMost: Limit): Expectation => ({
  title: `longest outage while the machine comes back: ${SERIES['api-write-new']}`,
  metric: { name: 'outage', series: 'api-write-new', during: 'return' },
  atMost,
  source: 'quorate: a machine boots beside the others, on the same cores if they are local',
});

/** Like apiOutage, with a separate limit for the time in which the machine comes back. */
export const apiOutageDuringFault = (newConnections: Limit, reused: Limit, source: string): readonly Expectation[] => [
  outageDuringFault('api-write-new', newConnections, source),
  outageDuringFault('api-read-new', newConnections, source),
  outageDuringFault('api-write-reused', reused, source),
  outageOnRecovery(5_000),
];

export const apiOutage = (newConnections: Limit, reused: Limit, source: string): readonly Expectation[] => [
  outage('api-write-new', newConnections, source),
  outage('api-read-new', newConnections, source),
  outage('api-write-reused', reused, source),
];

/** A client that retries once notices nothing. */
export const ONE_RETRY_SUFFICES: readonly Expectation[] = apiOutage(
  1_000,
  1_000,
  'quorate: one retry has to be enough',
);

/**
 * Kubernetes' lease of 15 s and jittered retries give a failover of 13 to 24 s. A restarted leader may win again, under
 * a new identity; `others`: the new leader must run on another machine.
 */
export const newLeaseHolder = (lease: LeaderElectedComponent, on?: 'others'): Expectation => ({
  title: on === undefined ? `another ${lease} leads` : `${lease} leads on another machine`,
  metric: { name: 'holder', lease, ...(on === undefined ? {} : { on }) },
  atMost: perProfile(20_000, 10_000),
  source: 'Kubernetes: a lease of up to 15 s and a retry every 2 s; fast: 6 s and 1 s',
});

export const newEtcdLeader: Expectation = {
  title: 'another etcd member leads',
  metric: { name: 'leader' },
  atMost: perProfile(3_000, 2_200),
  source: 'etcd tuning guide: one to two election timeouts',
};

export const newVipHolder: Expectation = {
  title: 'another machine holds the virtual IP',
  metric: { name: 'vip' },
  atMost: 2_000,
  source: 'three VRRP advertisements of 0.2 s, and a skew',
};

export const backendRemoved = (atMost: Limit): Expectation => ({
  title: 'a load balancer has removed the API server',
  metric: { name: 'backend' },
  atMost,
  source: 'load balancers detect a failure within 5 s',
});

export const healthy = (atMost: Limit): Expectation => ({
  title: 'the cluster is healthy again',
  metric: { name: 'healthy' },
  atMost,
  source: 'quorate: machines boot, components start, nodes are Ready',
});

const IN_CHARGE = {
  'etcd-leader': 'the etcd leader',
  lease: 'lease holders',
  vip: 'the holder of the virtual IP',
  node: 'the readiness of nodes',
} as const;

export const changes = (what: keyof typeof IN_CHARGE, atMost: number, source: string): Expectation => ({
  title: `changes of ${IN_CHARGE[what]}`,
  metric: { name: 'changes', what },
  atMost,
  source,
});

export const noChanges = (...what: readonly (keyof typeof IN_CHARGE)[]): readonly Expectation[] =>
  what.map((each) => changes(each, 0, 'no false failover'));

/** Without a quorum no write is acknowledged, neither through the VIP nor by a member that is asked directly. */
export const NO_WRITES: readonly Expectation[] = ['api-write-new', 'api-write-reused', 'etcd-write-*'].map(
  (series) => ({
    title: `acknowledged without a quorum: ${SERIES[series]}`,
    // The grace period covers requests that were already in flight.
    metric: { name: 'acknowledged', series, graceMs: 2_000 },
    atMost: 0,
    source: 'etcd: a write needs a quorum',
  }),
);

export const writesRecover = (atMost: Limit, source: string, from: 'healing' | 'healed' = 'healing'): Expectation => ({
  title: 'writes through the VIP work again',
  metric: { name: 'back', series: 'api-write-new', from },
  atMost,
  source,
});

export const workloadRecovers = (atMost: Limit, source: string): Expectation => ({
  title: 'the workload answers again',
  metric: { name: 'back', series: 'nodeport-new', from: 'healing' },
  atMost,
  source,
});
