// API servers, schedulers and controller-managers.
import {
  apiOutage,
  backendRemoved,
  healthy,
  inject,
  newLeaseHolder,
  noChanges,
  ONE_CONTROL_PLANE,
  ONE_RETRY_SUFFICES,
  outage,
  perProfile,
  signal,
  stop,
} from './common.ts';
import type { Scenario, Target } from './scenario.ts';

const ONE_FAILS = 'one API server fails, requests still work';
const server = { family: 'api-server', needs: { controlPlanes: 2 }, observeMs: 4_000, deadlineMs: 30_000 } as const;

const apiServers: readonly Scenario[] = [
  {
    ...server,
    name: 'api-server-kill',
    title: 'One API server is killed',
    description:
      'SIGKILL resets the connections of one API server. Load balancers remove the API server after two refused checks, and its kubelet restarts it. New connections reach another API server.',
    proves: [ONE_FAILS, 'load balancers detect a failed API server within seconds'],
    needs: { controlPlanes: 2, balancer: 'haproxy' },
    tags: ['ci', 'targets'],
    faults: [signal(ONE_CONTROL_PLANE, 'kube-apiserver', 'KILL')],
    expects: [
      ...apiOutage(1_000, 2_000, 'a load balancer passes a refused connection on to the next API server'),
      backendRemoved(5_000),
      healthy(90_000),
    ],
  },
  {
    ...server,
    name: 'api-server-terminate',
    title: 'One API server shuts down',
    description:
      'SIGTERM: the API server reports that it is not ready, and keeps serving for its --shutdown-delay-duration. Load balancers then close their connections to it, so a request in flight may need a retry. What counts is how long retries fail, not how many requests do.',
    proves: [ONE_FAILS],
    tags: ['ci'],
    faults: [signal(ONE_CONTROL_PLANE, 'kube-apiserver', 'TERM')],
    // The API server keeps serving for its shutdown delay before it exits.
    observeMs: 7_000,
    expects: [...ONE_RETRY_SUFFICES, healthy(90_000)],
  },
  {
    ...server,
    name: 'api-server-hang',
    title: 'One API server hangs',
    description:
      'SIGSTOP for 15 s: its kernel still accepts connections, but the API server does not respond. Health checks must time out, and load balancers must close the connections that they keep open.',
    proves: [ONE_FAILS],
    faults: [signal(ONE_CONTROL_PLANE, 'kube-apiserver', 'STOP', 15_000)],
    deadlineMs: 40_000,
    expects: [
      ...apiOutage(
        perProfile(5_000, 4_000),
        perProfile(6_000, 5_000),
        'two health checks that time out (default: 3.3 s), and a client timeout of 1 s',
      ),
      healthy(90_000),
    ],
  },
  {
    ...server,
    name: 'api-server-down',
    title: 'One API server stays down',
    description:
      'The manifest is removed for 20 s, as an operator might do: the API server shuts down and is not restarted.',
    proves: [ONE_FAILS],
    faults: [stop(ONE_CONTROL_PLANE, 'kube-apiserver', 20_000)],
    deadlineMs: 60_000,
    expects: [...ONE_RETRY_SUFFICES, healthy(90_000)],
  },
  {
    ...server,
    name: 'api-servers-kill-all',
    title: 'All API servers are killed at once',
    description:
      'SIGKILL of every kube-apiserver at the same moment. None is left to take over; kubelets restart them, and running pods are not affected.',
    proves: ['running applications survive an outage of the control plane'],
    needs: {},
    beyondTolerance: true,
    faults: [signal({ pick: 'all', of: 'control-plane' }, 'kube-apiserver', 'KILL')],
    deadlineMs: 90_000,
    expects: [
      ...apiOutage(60_000, 60_000, 'three API servers start within a minute'),
      outage('nodeport-new', 1_000, 'running pods are not affected'),
      healthy(120_000),
    ],
  },
  {
    ...server,
    name: 'api-server-flood',
    title: 'One API server is flooded',
    family: 'load',
    description:
      'Eight clients list everything as fast as one API server answers, for 15 s. API Priority and Fairness must keep leases and small requests going.',
    proves: ['API servers share the load'],
    faults: [inject('api-flood', ONE_CONTROL_PLANE, { clients: 8 }, 15_000)],
    deadlineMs: 40_000,
    expects: [...apiOutage(5_000, 5_000, 'slower, but available'), healthy(90_000)],
  },
  {
    ...server,
    name: 'api-server-certificate-expired',
    title: 'One API server has an expired certificate',
    family: 'certificates',
    description:
      'One API server gets a certificate that expired a year ago, as if it had not been renewed. Load balancers verify certificates in their checks, so no client sees it.',
    proves: ['an expired certificate of one API server does not reach clients'],
    faults: [inject('certificate-expired', ONE_CONTROL_PLANE, { component: 'kube-apiserver' }, 25_000)],
    deadlineMs: 60_000,
    expects: [...apiOutage(3_000, 5_000, 'a restart, then one API server fewer'), healthy(120_000)],
  },
];

/** What each component does with its lease on SIGTERM. */
const ON_TERM = {
  'kube-scheduler': {
    lease: 'the leader releases its lease, and another instance takes it on its next try.',
    expected: {
      ...newLeaseHolder('kube-scheduler'),
      atMost: perProfile(5_000, 3_000),
      source: 'client-go: a retry every 2 s with jitter, 4.4 s at most; fast: every 1 s',
    },
  },
  'kube-controller-manager': {
    lease: 'the leader keeps its lease (releasing it is an alpha feature of v1.36), so this takes as long as a kill.',
    expected: newLeaseHolder('kube-controller-manager'),
  },
} as const;

function leaders(component: keyof typeof ON_TERM): readonly Scenario[] {
  const short = component.slice('kube-'.length);
  const leader: Target = { pick: 'leader', of: component };
  const base = {
    family: 'leaders',
    proves: ['if the leader fails, another instance takes over'],
    needs: { controlPlanes: 2 },
    observeMs: 4_000,
    deadlineMs: 60_000,
  } as const;
  return [
    {
      ...base,
      name: `${short}-leader-kill`,
      title: `The leading ${short} is killed`,
      description: `SIGKILL: ${component} does not release its lease, so another instance leads once the lease has expired. Its kubelet restarts it meanwhile, and it may lead again.`,
      tags: ['ci', 'targets'],
      faults: [signal(leader, component, 'KILL')],
      expects: [newLeaseHolder(component), ...ONE_RETRY_SUFFICES, healthy(90_000)],
    },
    {
      ...base,
      name: `${short}-leader-terminate`,
      title: `The leading ${short} shuts down`,
      description: `SIGTERM: ${ON_TERM[component].lease}`,
      faults: [signal(leader, component, 'TERM')],
      expects: [ON_TERM[component].expected, ...ONE_RETRY_SUFFICES, healthy(90_000)],
    },
    {
      ...base,
      name: `${short}-leader-pause`,
      title: `The leading ${short} hangs and comes back`,
      description:
        'SIGSTOP for longer than the lease: a standby on another machine takes over. When the old leader resumes, it must notice that it no longer leads, and exit. The Lease is checked: nobody may take it early. The drill does not check what the old leader does before it exits.',
      proves: [`the active ${short} fails, a standby becomes leader`],
      faults: [signal(leader, component, 'STOP', 25_000)],
      expects: [newLeaseHolder(component, 'others'), ...ONE_RETRY_SUFFICES, healthy(120_000)],
    },
    {
      ...base,
      name: `${short}-standby-kill`,
      title: `A standby ${short} is killed`,
      description: 'The leader continues, and the kubelet restarts the standby.',
      proves: [`the ${short} runs as active and standby`],
      faults: [signal({ pick: 'follower', of: component }, component, 'KILL')],
      expects: [...noChanges('lease'), ...ONE_RETRY_SUFFICES, healthy(90_000)],
    },
  ];
}

export const CONTROL_PLANE_SCENARIOS: readonly Scenario[] = [
  ...apiServers,
  ...leaders('kube-scheduler'),
  ...leaders('kube-controller-manager'),
];
