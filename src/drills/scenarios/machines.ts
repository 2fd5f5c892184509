// Control planes as whole machines, and zones.
import {
  apiOutage,
  apiOutageDuringFault,
  backendRemoved,
  healthy,
  inject,
  LEADER,
  NEEDS_REDUNDANCY,
  NO_WRITES,
  newEtcdLeader,
  newLeaseHolder,
  newVipHolder,
  ONE_CONTROL_PLANE,
  outage,
  outageDuringFault,
  perProfile,
  powerOff,
  VIP_HOLDER,
  writesRecover,
} from './common.ts';
import type { Scenario } from './scenario.ts';

const ONE_FAILS = 'one control plane fails, the cluster keeps working';
const TWO_FAIL = 'two of three control planes fail, running pods continue and writes are refused';
const RECOVERS = 'a control plane that failed comes back by itself';
const ONE_ZONE = 'one of three zones fails, the cluster keeps working';
const TWO_ZONES = 'two of three zones fail, the cluster recovers when they are back';

const base = { family: 'machine', observeMs: 4_000, deadlineMs: 60_000 } as const;

export const MACHINE_SCENARIOS: readonly Scenario[] = [
  {
    ...base,
    name: 'control-plane-power-off',
    title: 'The control plane with every role loses power',
    description:
      'The worst machine to lose: it holds the virtual IP and both leases, and leads etcd. It becomes unreachable, so every role must fail over at once.',
    proves: [ONE_FAILS, RECOVERS, 'load balancer, etcd and leases fail over within seconds'],
    needs: { members: 3, stackedEtcd: true, vip: 'control-plane', balancer: 'haproxy' },
    prepare: 'gather-roles',
    tags: ['ci', 'targets'],
    faults: [{ ...powerOff(VIP_HOLDER, 6_000), atMostMs: 25_000 }],
    observeMs: 3_000,
    expects: [
      ...apiOutageDuringFault(
        perProfile(4_000, 3_000),
        perProfile(6_000, 5_000),
        'VRRP (1 s), one to two election timeouts of etcd, and a client timeout of 1 s',
      ),
      newVipHolder,
      newEtcdLeader,
      newLeaseHolder('kube-scheduler', 'others'),
      newLeaseHolder('kube-controller-manager', 'others'),
      backendRemoved(5_000),
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'control-plane-follower-power-off',
    title: 'A control plane that does not lead etcd loses power',
    description:
      'etcd needs no election. Clients lose their requests to its API server. If it held the virtual IP or a lease, others take over.',
    proves: [ONE_FAILS, RECOVERS],
    needs: NEEDS_REDUNDANCY,
    faults: [powerOff({ pick: 'follower', of: 'etcd', on: 'control-plane' }, 8_000)],
    observeMs: 3_000,
    expects: [
      ...apiOutageDuringFault(2_500, 5_000, 'a health check that times out, and a client timeout of 1 s'),
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'control-plane-hang',
    title: 'A control plane hangs',
    description:
      'All of its processes are frozen for 15 s, while its kernel answers pings and accepts connections, as with a disk that hangs. VRRP and health checks must notice that nothing above the network answers.',
    proves: [ONE_FAILS],
    needs: { ...NEEDS_REDUNDANCY, vip: 'control-plane' },
    faults: [inject('machine-hang', VIP_HOLDER, undefined, 15_000)],
    expects: [
      ...apiOutage(6_000, 8_000, 'an election, and connections that are accepted but not answered'),
      newVipHolder,
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'control-plane-reboot',
    title: 'A control plane is rebooted',
    description: 'The machine is shut down gracefully, and started again after 5 s.',
    proves: [ONE_FAILS],
    needs: NEEDS_REDUNDANCY,
    faults: [inject('power-cycle', ONE_CONTROL_PLANE, undefined, 5_000)],
    observeMs: 3_000,
    expects: [...apiOutageDuringFault(3_000, 5_000, 'a clean shutdown, and perhaps an election'), healthy(120_000)],
  },
  {
    ...base,
    name: 'control-planes-two-power-off',
    title: 'More than half of the control planes lose power',
    description:
      'No quorum: running pods continue, and no write is acknowledged. The machines are started again 15 s later; the time to boot counts.',
    proves: [TWO_FAIL],
    needs: { members: 3, quorumLoss: true },
    beyondTolerance: true,
    faults: [powerOff({ pick: 'majority', of: 'control-plane' }, 15_000)],
    observeMs: 3_000,
    deadlineMs: 90_000,
    expects: [
      ...NO_WRITES,
      outage('nodeport-new', 1_500, 'running pods are not affected'),
      writesRecover(60_000, 'quorate: boot, kubelet, etcd and API server on a busy host'),
      healthy(150_000),
    ],
  },
  {
    ...base,
    name: 'control-planes-two-isolated',
    title: 'More than half of the control planes are cut off',
    description: 'Their packets are dropped for 12 s: this measures how a quorum returns when no machine has to boot.',
    proves: [TWO_FAIL, 'etcd refuses writes without a quorum'],
    needs: { members: 3, quorumLoss: true },
    beyondTolerance: true,
    tags: ['targets'],
    faults: [inject('network-drop', { pick: 'majority', of: 'control-plane' }, { peers: 'all' }, 12_000)],
    observeMs: 3_000,
    deadlineMs: 90_000,
    expects: [
      ...NO_WRITES,
      writesRecover(5_000, 'an election, and API servers that reconnect to etcd', 'healed'),
      healthy(150_000),
    ],
  },
  {
    ...base,
    name: 'control-planes-one-back',
    title: 'Too many control planes lose power, and one comes back',
    description:
      'As many as the quorum tolerates lose power (one of three, two of five), then the etcd leader does: no write is acknowledged. The leader is started again 15 s later, which is enough for a quorum. The others stay off until writes succeed again.',
    proves: ['two of three control planes fail, and one that comes back is enough'],
    needs: { members: 3, quorumLoss: true },
    beyondTolerance: true,
    faults: [
      // Injected last, so that writes without a quorum are counted until this machine is back.
      { ...powerOff(LEADER, 15_000), atMs: 8_000 },
      powerOff({ pick: 'minority', of: 'control-plane' }, 95_000),
    ],
    observeMs: 3_000,
    deadlineMs: 90_000,
    expects: [
      ...NO_WRITES,
      // The other machines are back 87 s after the quorum was lost, or later.
      outageDuringFault(
        'api-write-new',
        75_000,
        'quorate: 15 s without power, then as long as if all came back at once',
      ),
      healthy(150_000),
    ],
  },
  {
    ...base,
    name: 'cold-start',
    title: 'All control planes and workers lose power at once',
    description:
      'A power cut of the whole site; only separate load balancers and etcd machines keep running. All machines are switched on again, and nothing else is done.',
    proves: ['the cluster starts by itself after a power cut'],
    needs: {},
    beyondTolerance: true,
    faults: [powerOff({ pick: 'all', of: 'control-plane' }, 5_000), powerOff({ pick: 'all', of: 'worker' }, 5_000)],
    deadlineMs: 150_000,
    expects: [
      writesRecover(
        120_000,
        'quorate: 50 s for five machines on an idle host (measured), and twice that on a busy one',
      ),
      healthy(240_000),
    ],
  },
  {
    ...base,
    name: 'zone-power-off',
    title: 'A zone loses power',
    description: 'All machines of one zone fail at the same moment. The other zones have a quorum and continue.',
    proves: [ONE_ZONE],
    needs: { ...NEEDS_REDUNDANCY, zones: 3 },
    tags: ['ci'],
    faults: [powerOff({ pick: 'zones', count: 1 }, 6_000)],
    observeMs: 3_000,
    expects: [
      ...apiOutageDuringFault(perProfile(4_000, 3_000), perProfile(6_000, 5_000), 'same as losing one control plane'),
      healthy(150_000),
    ],
  },
  {
    ...base,
    name: 'zones-two-power-off',
    title: 'Two zones lose power',
    description: 'No quorum is left. The cluster is down, and recovers once the zones are back.',
    proves: [TWO_ZONES],
    needs: { members: 3, zones: 3, quorumLoss: true },
    beyondTolerance: true,
    faults: [powerOff({ pick: 'zones', count: 2 }, 12_000)],
    observeMs: 3_000,
    deadlineMs: 90_000,
    expects: [...NO_WRITES, writesRecover(60_000, 'quorate: boot, kubelet, etcd and API server'), healthy(180_000)],
  },
];
