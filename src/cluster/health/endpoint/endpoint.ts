// The endpoint, and the load balancers that serve it.
import { controlPlanes, loadBalancers } from '../../../spec/types.ts';
import {
  type Condition,
  expectNoProblems,
  failed,
  failedWith,
  notApplicable,
  ok,
  type Problem,
  problemOn,
  requireAllMachines,
} from '../../findings/condition.ts';
import type { Observation } from '../../observed.ts';

export const oneVipHolder: Condition = {
  id: 'vip',
  title: 'exactly one machine holds the virtual IP',
  check: (spec, observed) => {
    const [{ endpoint, loadBalancer }, { vipHolders }] = [spec, observed];
    if (endpoint.vip === undefined || loadBalancer.type === 'external')
      return notApplicable('quorate manages no virtual IP');
    if (vipHolders.length === 1)
      return requireAllMachines(loadBalancers(spec), observed, ok(`${vipHolders[0]} holds ${endpoint.vip}`));
    if (vipHolders.length > 1) return failed(`${vipHolders.join(' and ')} hold it`, vipHolders);
    const candidates = loadBalancers(spec).map(({ name }) => name);
    const unread = candidates.filter((name) => observed.machines[name]?.state === 'unreachable');
    // keepalived and HAProxy run on from memory when a disk dies.
    if (unread.length > 0 && observed.endpoint?.ready)
      return failed(`${endpoint.vip} responds, but no reachable machine holds it`, unread);
    return failed(`no machine holds ${endpoint.vip}`, candidates);
  },
};

export const endpointAnswers: Condition = {
  id: 'endpoint',
  title: 'the endpoint answers',
  check: (spec, { endpoint, apiServers }) => {
    if (!endpoint) return failed('no reachable control plane has an API server');
    if (endpoint.ready) return ok(spec.endpoint.isRoundRobin ? "at a control plane's address" : spec.endpoint.url);
    const spared = spec.loadBalancer.nodeLocal && apiServers.some(({ ready }) => ready) ? '; nodes do not use it' : '';
    const text = `${spec.endpoint.url}: ${endpoint.detail ?? 'no answer'}${spared}`;
    return failedWith([{ text, machines: [], needsApi: true }]);
  },
};

function backendProblem({ machines, apiServers }: Observation, balancer: string, backend: string): Problem {
  const state = machines[balancer]?.facts?.backends[backend];
  const text = `${balancer} sees ${backend} as ${state ?? 'unknown'}`;
  if (state === undefined) return problemOn(balancer, text);
  // If the API server is ready, the fault may be at either end.
  const isReady = apiServers.some(({ machine, ready }) => machine === backend && ready);
  return isReady ? { text, machines: [...new Set([balancer, backend])] } : problemOn(backend, text);
}

export const backendsUp: Condition = {
  id: 'backends',
  title: 'every load balancer sees every API server',
  check: (spec, observed) => {
    if (spec.endpoint.isRoundRobin) return notApplicable('the endpoint has no load balancer');
    if (spec.loadBalancer.type === 'external') return notApplicable('the load balancer is external');
    if (spec.loadBalancer.type === 'nginx') return notApplicable('NGINX has no active health checks');
    const problems = loadBalancers(spec).flatMap(({ name }) => {
      const facts = observed.machines[name]?.facts;
      if (!facts) return [];
      const down = controlPlanes(spec).filter((backend) => !facts.backends[backend.name]?.startsWith('UP'));
      return down.map((backend) => backendProblem(observed, name, backend.name));
    });
    return requireAllMachines(loadBalancers(spec), observed, expectNoProblems(problems, 'all up'));
  },
};
