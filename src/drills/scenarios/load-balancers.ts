// HAProxy, keepalived and the virtual IP.
import {
  apiOutage,
  changes,
  healthy,
  inject,
  newVipHolder,
  noChanges,
  outage,
  outageDuringFault,
  outageOnRecovery,
  perProfile,
  powerOff,
  signal,
  stop,
  VIP_HOLDER,
  writesRecover,
} from './common.ts';
import type { Expectation, Scenario } from './scenario.ts';

const TAKEOVER = 'a load balancer fails, another machine takes the virtual IP';
const VRRP = 'three VRRP advertisements of 0.2 s, a skew, and a client timeout of 1 s';

const base = {
  family: 'load-balancer',
  proves: [TAKEOVER],
  needs: { controlPlanes: 2, vip: true },
  observeMs: 4_000,
  deadlineMs: 40_000,
} as const;
const HAPROXY = { ...base.needs, balancer: 'haproxy' } as const;

/** HAProxy does not respond, and keepalived notices. */
const TWO_CHECKS: readonly Expectation[] = [
  ...apiOutage(4_500, 5_500, 'two checks, one second apart'),
  { ...newVipHolder, atMost: 4_500, source: 'keepalived checks every second, and gives up after two failures' },
  healthy(60_000),
];

export const LOAD_BALANCER_SCENARIOS: readonly Scenario[] = [
  {
    ...base,
    name: 'vip-holder-power-off',
    title: 'The machine with the virtual IP loses power',
    description:
      'The other machines miss three VRRP advertisements. The machine with the highest priority takes the address and announces it.',
    tags: ['targets'],
    faults: [powerOff(VIP_HOLDER, 8_000)],
    observeMs: 3_000,
    expects: [
      outageDuringFault('api-read-new', 2_000, VRRP),
      outageDuringFault('api-write-new', perProfile(4_000, 3_000), 'the machine may also be the etcd leader'),
      outageOnRecovery(5_000),
      newVipHolder,
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'haproxy-kill',
    title: 'HAProxy on the machine with the virtual IP is killed',
    description:
      'SIGKILL resets its connections. systemd restarts HAProxy within 1 s (4 s with cgroup v1). If that is too late for keepalived, another machine takes the address.',
    needs: HAPROXY,
    tags: ['ci'],
    faults: [signal(VIP_HOLDER, 'haproxy', 'KILL')],
    expects: [
      ...apiOutage(2_000, 3_000, 'systemd restarts HAProxy within a second, or another machine takes the address'),
      healthy(60_000),
    ],
  },
  {
    ...base,
    name: 'haproxy-hang',
    title: 'HAProxy on the machine with the virtual IP hangs',
    description:
      'SIGSTOP for 12 s: HAProxy accepts connections but does not respond. keepalived checks HAProxy through its socket, and gives up the address after two failed checks.',
    needs: HAPROXY,
    faults: [signal(VIP_HOLDER, 'haproxy', 'STOP', 12_000)],
    expects: TWO_CHECKS,
  },
  {
    ...base,
    name: 'haproxy-down',
    title: 'HAProxy on the machine with the virtual IP is stopped',
    description: 'HAProxy stays down for 10 s: keepalived notices, and another machine takes the address.',
    needs: HAPROXY,
    faults: [stop(VIP_HOLDER, 'haproxy', 10_000)],
    expects: TWO_CHECKS,
  },
  {
    ...base,
    name: 'haproxy-down-everywhere',
    title: 'All load balancers are stopped',
    description:
      'HAProxy is stopped on every load balancer, for 12 s: no machine holds the virtual IP, and outside clients are cut off. API servers still answer at their own addresses, which schedulers and controller-managers use, so they keep their leases.',
    needs: HAPROXY,
    proves: ["without load balancers, a control plane's own address still works"],
    beyondTolerance: true,
    faults: [stop({ pick: 'all', of: 'loadbalancer' }, 'haproxy', 12_000)],
    expects: [
      {
        title: 'writes acknowledged through the VIP during the fault',
        metric: { name: 'acknowledged', series: 'api-write-new', graceMs: 2_000 },
        atMost: 0,
        source: 'no load balancer runs',
      },
      outageDuringFault('server-read-*-new', 1_500, 'API servers are not affected'),
      changes('lease', 0, 'client-go: a lease that cannot be renewed for 10 s is released'),
      outage('nodeport-new', 1_500, 'running pods are not affected'),
      writesRecover(10_000, 'quorate: HAProxy starts, keepalived checks it twice and takes the address'),
      healthy(60_000),
    ],
  },
  {
    ...base,
    name: 'haproxy-down-nodes-ready',
    title: 'All load balancers are stopped for over a minute',
    description:
      'HAProxy is stopped on every load balancer, for 70 s. Outside clients are cut off. Nodes reach the API servers through their own load balancers, and stay Ready.',
    needs: { ...HAPROXY, nodeLocal: true },
    proves: ['without load balancers, nodes stay Ready'],
    beyondTolerance: true,
    lightProbes: true,
    faults: [stop({ pick: 'all', of: 'loadbalancer' }, 'haproxy', 70_000)],
    expects: [
      changes('node', 0, 'kubelets do not use the endpoint'),
      writesRecover(10_000, 'quorate: HAProxy starts, keepalived checks it twice and takes the address'),
      healthy(60_000),
    ],
  },
  {
    ...base,
    name: 'keepalived-kill',
    title: 'keepalived on the machine with the virtual IP is killed',
    description:
      'SIGKILL: the machine keeps the address but no longer announces it. Another machine takes it, and the first one must release it when keepalived restarts.',
    tags: ['ci'],
    faults: [signal(VIP_HOLDER, 'keepalived', 'KILL')],
    expects: [...apiOutage(3_000, 3_000, VRRP), healthy(60_000)],
  },
  {
    ...base,
    name: 'keepalived-hang',
    title: 'keepalived on the machine with the virtual IP hangs and comes back',
    description:
      'SIGSTOP for 8 s: another machine takes the address while the first one still has it. For a while there are two holders, then one again.',
    faults: [signal(VIP_HOLDER, 'keepalived', 'STOP', 8_000)],
    expects: [...apiOutage(3_000, 3_000, VRRP), healthy(60_000)],
  },
  {
    ...base,
    name: 'vip-conflict',
    title: 'A second machine takes the virtual IP',
    description:
      'A second machine adds and announces the address for 8 s. Its own load balancer serves the clients that arrive: they should see no more than a reset.',
    faults: [inject('vip-conflict', { pick: 'vip-backup' }, undefined, 8_000)],
    expects: [...apiOutage(3_000, 4_000, 'a reset, two announcements, and a client timeout of 1 s'), healthy(60_000)],
  },
  {
    ...base,
    name: 'vip-removed',
    title: 'The virtual IP is removed from its machine',
    description: 'keepalived notices that the address is missing, and it comes back: on this machine or another.',
    faults: [inject('vip-removed', VIP_HOLDER)],
    expects: [...apiOutage(3_000, 4_000, 'as if the machine had failed'), healthy(60_000)],
  },
  {
    ...base,
    name: 'keepalived-starved',
    title: 'The machine with the virtual IP has no CPU time left',
    description:
      'Eight busy loops run on the machine for 15 s. keepalived has a higher priority: the address must stay where it is.',
    family: 'load',
    faults: [inject('cpu-hog', VIP_HOLDER, { workers: 8 }, 15_000)],
    expects: [...apiOutage(3_000, 3_000, 'slower, but available'), ...noChanges('vip'), healthy(60_000)],
  },
];
