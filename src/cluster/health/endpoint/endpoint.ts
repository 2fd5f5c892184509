// The endpoint, and the load balancers that serve it.
import { type ClusterSpec, controlPlanes, loadBalancers } from '../../../spec/types.ts';
import { type Condition, notApplicable, ok, requireAllMachines } from '../../findings/condition.ts';
import { type Finding, failing } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';

const hasOwnVip = ({ endpoint, loadBalancer }: ClusterSpec): boolean =>
  endpoint.vip !== undefined && loadBalancer.type !== 'external';

export const oneVipHolder: Condition = {
  id: 'vip',
  title: 'exactly one machine holds the virtual IP',
  find: (spec, observed) => {
    const [{ vip }, { vipHolders }] = [spec.endpoint, observed];
    if (!hasOwnVip(spec) || vipHolders.length === 1) return [];
    if (vipHolders.length > 1) return [failing('vip', `${vipHolders.join(' and ')} hold it`, vipHolders)];
    const candidates = loadBalancers(spec).map(({ name }) => name);
    const unread = candidates.filter((name) => observed.machines[name]?.state === 'unreachable');
    // keepalived and HAProxy run on from memory when a disk dies.
    if (unread.length > 0 && observed.endpoint?.ready)
      return [failing('vip', `${vip} responds, but no reachable machine holds it`, unread)];
    return [failing('vip', `no machine holds ${vip}`, candidates)];
  },
  summarize: (spec, observed) =>
    hasOwnVip(spec)
      ? requireAllMachines(loadBalancers(spec), observed, ok(`${observed.vipHolders[0]} holds ${spec.endpoint.vip}`))
      : notApplicable('quorate manages no virtual IP'),
};

export const endpointAnswers: Condition = {
  id: 'endpoint',
  title: 'the endpoint answers',
  find: (spec, { endpoint, apiServers }) => {
    if (!endpoint) return [failing('endpoint', 'no reachable control plane has an API server')];
    if (endpoint.ready) return [];
    const spared = spec.loadBalancer.nodeLocal && apiServers.some(({ ready }) => ready) ? '; nodes do not use it' : '';
    const title = `${spec.endpoint.url}: ${endpoint.detail ?? 'no answer'}${spared}`;
    return [failing('endpoint', title, [], { needsApi: true })];
  },
  summarize: ({ endpoint }) => ok(endpoint.isRoundRobin ? "at a control plane's address" : endpoint.url),
};

function backendFailure({ machines, apiServers }: Observation, balancer: string, backend: string): Finding {
  const state = machines[balancer]?.facts?.backends[backend];
  // If the API server is ready, the fault may be at either end.
  const isReady = apiServers.some(({ machine, ready }) => machine === backend && ready);
  const ends = state === undefined ? [balancer] : isReady ? [...new Set([balancer, backend])] : [backend];
  return failing('backends', `${balancer} sees ${backend} as ${state ?? 'unknown'}`, ends);
}

function whyNoBackends({ endpoint, loadBalancer }: ClusterSpec): string | undefined {
  if (endpoint.isRoundRobin) return 'the endpoint has no load balancer';
  if (loadBalancer.type === 'external') return 'the load balancer is external';
  return loadBalancer.type === 'nginx' ? 'NGINX has no active health checks' : undefined;
}

export const backendsUp: Condition = {
  id: 'backends',
  title: 'every load balancer sees every API server',
  find: (spec, observed) =>
    (whyNoBackends(spec) ? [] : loadBalancers(spec)).flatMap(({ name }) => {
      const facts = observed.machines[name]?.facts;
      if (!facts) return [];
      const down = controlPlanes(spec).filter((backend) => !facts.backends[backend.name]?.startsWith('UP'));
      return down.map((backend) => backendFailure(observed, name, backend.name));
    }),
  summarize: (spec, observed) => {
    const why = whyNoBackends(spec);
    return why ? notApplicable(why) : requireAllMachines(loadBalancers(spec), observed, ok('all up'));
  },
};
