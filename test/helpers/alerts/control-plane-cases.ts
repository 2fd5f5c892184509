import { JOBS, MACHINE_METRICS } from '../../../src/node/addons/monitoring/names.ts';
import type { AlertCase } from './case.ts';
import { always, crashes, ends, grows, measures, powerOff, type Series, series, turns, vanishes } from './healthy.ts';

const api = { job: JOBS.apiServer, instance: 'cp2' };
const lease = (job: string, value: string): Series => ({
  [series('leader_election_master_status', { job, instance: 'cp1', name: job })]: value,
});
const takesOver = (job: string): Series => ({
  ...lease(job, vanishes()),
  [series('leader_election_master_status', { job, instance: 'cp2', name: job })]: '0x4 1x235',
});

const memory = (bytes: number): Series => ({
  [series('go_memstats_sys_bytes', api)]: always(bytes),
  [series('go_memstats_heap_released_bytes', api)]: always(100e6),
  [series('go_gc_gomemlimit_bytes', api)]: always(2e9),
});
const connections = (number: number): Series => ({
  [series('haproxy_process_current_connections', { job: JOBS.haproxy, instance: 'cp1' })]: always(number),
  [series('haproxy_process_max_connections', { job: JOBS.haproxy, instance: 'cp1' })]: always(1_000),
});
/** Only cp1 has allocated lately. The others still have the figures of their last allocation. */
const addresses = (latest: number): Series =>
  Object.fromEntries(
    ['cp1', 'cp2', 'cp3'].flatMap((instance) => {
      const at = { ...api, instance, cidr: '10.96.0.0/24' };
      const taken = instance === 'cp1' ? latest : 25;
      return [
        [series('kube_apiserver_clusterip_allocator_allocated_ips', at), always(taken)],
        [series('kube_apiserver_clusterip_allocator_available_ips', at), always(250 - taken)],
      ];
    }),
  );

/** API servers, leaders, load balancers, the virtual IP. */
export const CONTROL_PLANE_CASES: readonly AlertCase[] = [
  {
    alert: 'ApiServersDown',
    when: ends(JOBS.apiServer, 'cp1', 'cp3'),
    firesAt: '2m',
    fires: [{ summary: 'Only 1 of 3 API servers are up' }],
    quietWhen: ends(JOBS.apiServer, 'cp1'),
  },
  {
    alert: 'ApiServerDown',
    when: ends(JOBS.apiServer, 'cp2'),
    orWhen: crashes(JOBS.apiServer, 'cp2'),
    firesAt: '6m',
    fires: [{ labels: api, summary: 'The API server on cp2 is down, but its machine is up' }],
    quietWhen: powerOff('cp2'),
  },
  {
    alert: 'ControlPlaneMemoryHigh',
    when: memory(1.6e9),
    firesAt: '10m',
    fires: [{ labels: api, summary: `${JOBS.apiServer} on cp2 uses 75% of its memory limit` }],
    quietWhen: memory(1.4e9),
  },
  {
    alert: 'LoadBalancerConnectionsHigh',
    when: connections(900),
    firesAt: '5m',
    fires: [{ labels: { instance: 'cp1' }, summary: 'HAProxy on cp1 uses 90% of its connections' }],
    quietWhen: connections(700),
  },
  {
    alert: 'ServiceAddressesLow',
    when: addresses(225),
    firesAt: '10m',
    fires: [{ summary: '90% of the Service addresses are taken' }],
    quietWhen: addresses(200),
  },
  {
    alert: 'ApiServerSlow',
    when: measures('apiserver_request_duration_seconds', { ...api, verb: 'LIST', subresource: '' }, 1.5, 2),
    firesAt: '5m15s',
    fires: [{ labels: { instance: 'cp2' }, summary: 'The API server on cp2 takes 1.975s for a request (p95)' }],
    quietWhen: measures('apiserver_request_duration_seconds', { ...api, verb: 'GET', subresource: 'log' }, 45, 60),
  },
  {
    alert: 'ApiServerErrors',
    when: { [series('apiserver_request_total', { ...api, verb: 'LIST', code: '504' })]: grows(24) },
    firesAt: '5m15s',
    fires: [
      {
        labels: { instance: 'cp2' },
        summary: '20% of the requests to the API server on cp2 fail with a server error',
      },
    ],
    quietWhen: { [series('apiserver_request_total', { ...api, verb: 'LIST', code: '404' })]: grows(24) },
  },
  {
    alert: 'ControllerManagerNoLeader',
    when: lease(JOBS.controllerManager, vanishes()),
    firesAt: '1m30s',
    fires: [{ summary: 'No kube-controller-manager has been the leader for 30 seconds' }],
    quietWhen: takesOver(JOBS.controllerManager),
  },
  {
    alert: 'SchedulerNoLeader',
    when: lease(JOBS.scheduler, turns(1, 0)),
    firesAt: '1m30s',
    fires: [{ summary: 'No kube-scheduler has been the leader for 30 seconds' }],
    quietWhen: takesOver(JOBS.scheduler),
  },
  ...[
    ['ControllerManagerLeaderChanges', JOBS.controllerManager],
    ['SchedulerLeaderChanges', JOBS.scheduler],
  ].map(([alert = '', job = '']) => {
    const leads = (cp1: string, cp2: string, cp3 = always(0)): Series =>
      Object.fromEntries(
        Object.entries({ cp1, cp2, cp3 }).map(([instance, values]) => [
          series('leader_election_master_status', { job, instance, name: job }),
          values,
        ]),
      );
    return {
      alert,
      // Each minute the leader exits, and comes back as a standby.
      when: leads('1x3 stale 0x2 1x3 stale 0x2 1x224', '0x3 1x3 stale 0x2 1x3 stale 0x223'),
      // It keeps winning its own lease again.
      orWhen: leads('1x1 stale 0 1 stale 0x1 1 stale 0x1 1 stale 0x1 1x224', always(0)),
      firesAt: '4m',
      fires: [{ summary: `${job} has changed its leader 4 times within an hour` }],
      // An upgrade restarts each leader in turn.
      quietWhen: leads('1x3 stale 0x6 1x228', '0x3 1x3 stale 0x231', '0x7 1x3 stale 0x227'),
    };
  }),
];

const node = (instance: string) => ({ job: JOBS.node, instance });
const held = (instance: string, value: string): Series => ({
  [series(MACHINE_METRICS.virtualIpHeld, node(instance))]: value,
});
const backend = (value: string): Series => ({
  [series('haproxy_server_status', {
    job: JOBS.haproxy,
    instance: 'cp1',
    proxy: 'kube-apiserver',
    server: 'cp2',
    state: 'UP',
  })]: value,
});
const taken = (value: string): Series => ({ [series(MACHINE_METRICS.virtualIpTaken, node('cp2'))]: value });

const usableServers = (instance: string, value: ReturnType<typeof turns>) => ({
  [series(MACHINE_METRICS.nodeBalancerServers, node(instance))]: value,
});

/** What stands between clients and API servers. */
export const LOAD_BALANCER_CASES: readonly AlertCase[] = [
  {
    alert: 'LoadBalancerDown',
    when: ends(JOBS.haproxy, 'cp1'),
    orWhen: crashes(JOBS.haproxy, 'cp1'),
    firesAt: '3m',
    fires: [
      { labels: { job: JOBS.haproxy, instance: 'cp1' }, summary: 'HAProxy on cp1 is down, but its machine is up' },
    ],
    quietWhen: powerOff('cp1'),
  },
  {
    alert: 'NodeBalancerDegraded',
    when: usableServers('cp2', turns(3, 2)),
    firesAt: '4m',
    fires: [
      { labels: node('cp2'), summary: 'The load balancer of node cp2 reaches fewer API servers than other nodes do' },
    ],
    quietWhen: {
      ...usableServers('cp3', turns(3, 2)),
      ...usableServers('cp1', turns(3, 2)),
      ...usableServers('cp2', turns(3, 2)),
    },
  },
  {
    alert: 'LoadBalancerBackendDown',
    when: backend(turns(1, 0)),
    firesAt: '3m',
    fires: [
      {
        labels: { instance: 'cp2' },
        summary: 'Load balancers do not use the API server on cp2, although it is up',
      },
    ],
    quietWhen: { ...backend(turns(1, 0)), ...ends(JOBS.apiServer, 'cp2') },
  },
  {
    alert: 'VirtualIpLost',
    when: held('cp1', vanishes()),
    firesAt: '2m',
    fires: [{ summary: 'No machine holds the virtual IP 10.88.0.10' }],
    quietWhen: { ...held('cp1', vanishes()), ...held('cp3', '0x5 1x234') },
  },
  {
    alert: 'VirtualIpHeldTwice',
    when: held('cp2', turns(0, 1)),
    firesAt: '2m',
    fires: [{ summary: '2 machines hold the virtual IP 10.88.0.10' }],
    quietWhen: held('cp2', '0x3 1x2 0x234'),
  },
  {
    alert: 'VirtualIpFlaps',
    when: taken('0x3 1x3 2x3 3x3 4x226'),
    firesAt: '4m',
    fires: [{ summary: 'The virtual IP 10.88.0.10 has moved 4 times within 15 minutes' }],
    quietWhen: { ...taken('0x3 1x3 2x230'), ...held('cp3', always(0)) },
  },
];
