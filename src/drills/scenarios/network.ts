// Partitions, lost packets and delay, between clients and API servers and between etcd members.
import {
  apiOutage,
  FOLLOWER,
  healthy,
  inject,
  LEADER,
  NEEDS_REDUNDANCY,
  newEtcdLeader,
  ONE_CONTROL_PLANE,
  ONE_RETRY_SUFFICES,
  OTHERS_UNAFFECTED,
  perProfile,
  targetsUnavailable,
} from './common.ts';
import type { FaultCall, Scenario, Target } from './scenario.ts';

const MAJORITY = 'after a network partition the majority keeps working';

/** Drops packets to and from the other machines; clients still get through. */
const drop = (target: Target, options: FaultCall['options'], forMs = 12_000) =>
  inject('network-drop', target, { peers: 'others', ...options }, forMs);
const isolate = (target: Target, forMs: number) => inject('network-drop', target, { peers: 'all' }, forMs);

/**
 * Two machines may hold the virtual IP until the partitioned machine gives it up: within 4 s with `fast`, whose load
 * balancers notice 2 s earlier (node/failover.ts). The other machine announces the virtual IP again within 2 s.
 */
const CUT_OFF = [
  ...OTHERS_UNAFFECTED,
  ...apiOutage(
    perProfile(8_000, 6_000),
    perProfile(10_000, 8_000),
    'quorate: two machines hold the VIP for 6 s (fast: 4 s), and it is announced again 2 s later',
  ),
  healthy(120_000),
];
const base = {
  family: 'network',
  proves: [MAJORITY],
  needs: { members: 3 },
  observeMs: 4_000,
  deadlineMs: 60_000,
} as const;

export const NETWORK_SCENARIOS: readonly Scenario[] = [
  {
    ...base,
    name: 'network-isolate-follower',
    title: 'A control plane is cut off',
    description: 'All packets to and from the machine are dropped for 12 s. The others are a quorum.',
    needs: NEEDS_REDUNDANCY,
    faults: [isolate({ pick: 'follower', of: 'etcd', on: 'control-plane' }, 12_000)],
    expects: [
      ...apiOutage(
        perProfile(4_000, 3_000),
        perProfile(6_000, 5_000),
        'a health check that times out; VRRP (1 s) if the machine holds the virtual IP',
      ),
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'network-isolate-leader',
    title: 'The etcd leader is cut off',
    description: 'The leader is on the side of the minority: it must not acknowledge writes. The others elect another.',
    proves: [MAJORITY, 'etcd elects a new leader within seconds'],
    tags: ['ci'],
    faults: [isolate(LEADER, 8_000)],
    expects: [
      ...apiOutage(
        perProfile(5_000, 4_000),
        perProfile(7_000, 6_000),
        'one to two election timeouts; VRRP (1 s) if the machine holds the virtual IP',
      ),
      newEtcdLeader,
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'network-split-leader',
    title: 'The etcd leader is cut off from its peers, but not from clients',
    description:
      'Clients still reach the leader directly. It must refuse reads or answer them correctly: a leader without a quorum must not answer from memory.',
    faults: [drop(LEADER, {})],
    expects: CUT_OFF,
  },
  {
    ...base,
    name: 'network-split-minority',
    title: 'A minority of etcd is cut off from the others',
    description:
      'One of three members, or two of five: they reach each other and their clients. The others are a quorum and continue; the minority must not acknowledge writes.',
    proves: [MAJORITY, 'three etcd members tolerate one failure, five tolerate two'],
    faults: [drop({ pick: 'minority', of: 'etcd' }, {})],
    expects: [targetsUnavailable(10_000, 'etcd: a write needs a quorum'), ...CUT_OFF],
  },
  {
    ...base,
    name: 'network-zone-split',
    title: 'A zone is cut off from the others',
    description: 'The machines of one zone reach each other and their clients, but not the other zones.',
    proves: ['one of three zones fails, the cluster keeps working', MAJORITY],
    needs: { ...NEEDS_REDUNDANCY, zones: 3 },
    faults: [drop({ pick: 'zones', count: 1 }, {})],
    expects: CUT_OFF,
  },
  {
    ...base,
    name: 'network-one-way-in',
    title: 'The etcd leader receives nothing, but can send',
    description:
      'Its heartbeats keep the others from electing a new leader, until it notices that no answers arrive (etcd: CheckQuorum).',
    faults: [drop(LEADER, { direction: 'input' })],
    expects: CUT_OFF,
  },
  {
    ...base,
    name: 'network-one-way-out',
    title: 'The etcd leader can send nothing, but receives',
    description: 'The others elect a new leader. The old leader learns of the election and steps down.',
    faults: [drop(LEADER, { direction: 'output' })],
    expects: CUT_OFF,
  },
  {
    ...base,
    name: 'network-loss',
    title: 'The etcd leader loses one packet in twenty',
    description: '5 % of its packets are lost at random in both directions, for 15 s: TCP gets through, but slower.',
    proves: ['etcd tolerates lost packets'],
    faults: [drop(LEADER, { percent: 5 }, 15_000)],
    expects: [...apiOutage(3_000, 3_000, 'retransmissions, perhaps an election'), healthy(120_000)],
  },
  {
    ...base,
    name: 'network-delay',
    title: 'Packets from the etcd leader are delayed by 75 ms',
    description:
      'Outgoing packets are delayed by 75 ms with 50 ms of jitter, as between regions (etcd robustness tests: DelayPeerNetwork). Needs a kernel with netem.',
    proves: ['etcd tolerates the latency between regions'],
    faults: [inject('network-delay', LEADER, { ms: 75, jitterMs: 50 }, 15_000)],
    expects: [...apiOutage(3_000, 3_000, 'slower, perhaps an election'), healthy(120_000)],
  },
  {
    ...base,
    name: 'network-etcd-blocked',
    title: 'An etcd member is cut off from its peers, everything else works',
    description:
      'TCP on port 2380 is blocked for one member, as by a wrong firewall rule: its machine is healthy, but it is not part of the quorum.',
    proves: ['etcd recovers from an unhealthy member'],
    faults: [drop(FOLLOWER, { port: 2380 })],
    expects: [
      ...OTHERS_UNAFFECTED,
      ...apiOutage(8_000, 9_000, 'load balancers remove an API server whose member has no leader'),
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'network-balancers-blocked',
    title: 'Load balancers cannot reach one API server',
    description:
      'TCP to port 6443 of one control plane is blocked for the other machines. The API server is healthy, but only the load balancer on its own machine can still reach it.',
    proves: ['load balancers send requests only to API servers that they can reach'],
    needs: { controlPlanes: 2 },
    faults: [drop(ONE_CONTROL_PLANE, { port: 6443, direction: 'input' })],
    expects: [...apiOutage(2_500, 4_000, 'health checks'), healthy(90_000)],
  },
  {
    ...base,
    name: 'network-worker-isolated',
    title: 'A worker is cut off and comes back',
    description: 'The worker is back before Kubernetes evicts its pods, so they stay where they are.',
    proves: ['a short outage of one worker moves no pods'],
    needs: { workers: 2 },
    faults: [drop({ pick: 'one', of: 'worker' }, {})],
    expects: [...ONE_RETRY_SUFFICES, healthy(90_000)],
  },
];
