// What the users of an application see. Their client sends 20 requests a second, and does not retry.
import { healthy, inject, outageDuringFault, powerOff } from './common.ts';
import type { Expectation, Scenario } from './scenario.ts';

const WAS_FELT: Expectation = {
  title: 'requests to the application that failed',
  metric: { name: 'failed', series: 'application' },
  atLeast: 1,
  source: 'proof that the fault hit the node that served the client',
};

const base = { family: 'application', observeMs: 5_000, deadlineMs: 60_000 } as const;

export const APPLICATION_SCENARIOS: readonly Scenario[] = [
  {
    ...base,
    name: 'service-announcer-power-off',
    title: 'The node that announces a Service loses power',
    description:
      'The other MetalLB speakers notice the loss, and one of them announces the address. The Service has externalTrafficPolicy: Local, so that node sends nothing to the dead one.',
    proves: ["the node with a Service's address fails, another node announces it"],
    needs: { setting: 'services.addresses', workloadNodes: 2 },
    faults: [powerOff({ pick: 'application', of: 'load-balancer' }, 15_000)],
    expects: [
      outageDuringFault('application', 5_000, 'MetalLB: a failed probe, three intervals of 0.5 s, and gratuitous ARP'),
      WAS_FELT,
      healthy(150_000),
    ],
  },
  {
    ...base,
    name: 'gateway-replica-kill',
    title: 'A gateway replica is killed',
    description:
      'SIGKILL for the replica that serves the client. Its kubelet reports the pod as not ready, the other replica gets the requests, and the container is restarted.',
    proves: ['one gateway replica fails, the other serves the routes'],
    needs: { setting: 'gateway', workloadNodes: 2 },
    faults: [inject('gateway-kill', { pick: 'application', of: 'gateway' })],
    observeMs: 15_000,
    expects: [
      outageDuringFault(
        'application',
        5_000,
        'Kubernetes: the kubelet lists containers, and kube-proxy syncs, every second',
      ),
      WAS_FELT,
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'worker-fence',
    title: 'A worker loses power and is fenced',
    description:
      'The worker runs the only pod of a StatefulSet. As with quorate node fence, all its pods are deleted at once, yours too, and their controllers start them on other nodes. After its boot the node is unfenced.',
    proves: ["a dead worker is fenced, its StatefulSet's pod runs on another node"],
    needs: { workers: 2, realPowerCut: true },
    faults: [inject('power-off-fence', { pick: 'application', of: 'stateful-set' }, undefined, 25_000)],
    expects: [
      outageDuringFault('application', 20_000, 'quorate: the fence, scheduling, and the start of a pod'),
      WAS_FELT,
      healthy(180_000),
    ],
  },
];
