import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import type { Exercise } from '../exercise.ts';
import { HEALTHY_CLUSTER_GOALS } from '../goals.ts';
import { removeBalancer } from '../kubeadm/balancer.ts';
import { configureBalancer } from '../kubeadm/solution.ts';
import { avoidsUnreachableServers, balancerRestarts } from '../trials.ts';

export const loadBalancer: Exercise = {
  name: 'load-balancer',
  title: 'Put a load balancer in front of the API servers',
  minutes: 15,
  begins: 'cluster',
  setUp: async ({ ctx, fleet }) => {
    await removeBalancer(ctx, fleet);
    return {};
  },
  task: ({ spec }) => `The cluster has three control planes. All clients use ${spec.endpoint.url}, which is the
address of lb1, and get no answer: that machine has no load balancer yet.

Set one up. HAProxy and NGINX are installed on lb1, and not configured.

- While an API server does not answer, clients use the others.
- The load balancer starts again with its machine.

The check stops API servers for a moment and restarts lb1. It takes a few minutes.`,
  hints: () => [
    `Forward TCP to port ${API_SERVER_PORT} of all control planes. The load balancer must not terminate TLS, because clients authenticate with certificates.`,
    'An open port does not mean that an API server can serve. Let the load balancer ask https://ADDRESS:6443/readyz, and send connections only where the answer is 200.',
    'With HAProxy: mode tcp, option httpchk GET /readyz, and for each server: check check-ssl verify none. Remember systemctl enable.',
  ],
  solution: ({ spec }) => [
    configureBalancer(spec),
    {
      does: 'Test the load balancer from another machine.',
      on: ['cp1'],
      run: `curl --silent --show-error --retry 10 --retry-all-errors --cacert /etc/kubernetes/pki/ca.crt ${spec.endpoint.url}/readyz`,
    },
  ],
  goals: [...HEALTHY_CLUSTER_GOALS, avoidsUnreachableServers, balancerRestarts],
};
