// The paths to the API that need no shared load balancer: each node's own, and DNS records for other clients.

import { abbreviateNames } from '../../../core/text.ts';
import { NODE_BALANCER_UNIT } from '../../../node/load-balancers/node-balancer.ts';
import { NODE_BALANCER } from '../../../spec/network/node-api.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../../spec/types.ts';
import { allOf, inspectWith, type NextStep, onMachine, repairWith, repairWithUp } from '../../advice/next-step.ts';
import { type Condition, NOT_CHECKED, ok, requireAllMachines, unknown } from '../../findings/condition.ts';
import { type Finding, failing, type Situation } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';

interface Fault {
  /** Reads after "the load balancer on w1". */
  readonly what: string;
  /** Absent if another diagnosis has the cause. */
  readonly next?: NextStep;
  /** The control planes that it does not reach. */
  readonly targets?: readonly string[];
}

function faultOn(spec: ClusterSpec, observed: Observation, name: string): Fault | undefined {
  const facts = observed.machines[name]?.facts;
  if (facts === undefined) return undefined;
  if (!facts.units[NODE_BALANCER_UNIT]?.active) return { what: 'is not running' };
  const backends = facts.endpoint?.nodeBackends;
  if (backends === undefined) {
    const restart = onMachine(name, 'systemctl', 'restart', NODE_BALANCER_UNIT);
    return { what: 'does not respond', next: repairWith(restart, 'restarts it') };
  }
  const listed = facts.endpoint?.nodeServers ?? {};
  const missing = controlPlanes(spec).filter(({ name, address }) => listed[name] !== address);
  if (missing.length > 0) {
    const what = `has a stale list, without ${missing.map(({ name, address }) => `${name} at ${address}`).join(', ')}`;
    return { what, next: repairWithUp('updates the list') };
  }
  const unused = observed.apiServers
    .filter(({ machine, ready }) => ready && backends[machine]?.startsWith('UP') === false)
    .map(({ machine }) => machine);
  if (unused.length === 0) return undefined;
  if (!unused.some((server) => backends[server]?.startsWith('DOWN')))
    return { what: `has drained ${unused.join(', ')}`, next: repairWithUp('finishes the interrupted change') };
  const log = onMachine(name, 'journalctl', '-u', NODE_BALANCER_UNIT, '-n', '20');
  return {
    what: `cannot use the ready API server of ${unused.join(', ')}`,
    targets: unused,
    next: inspectWith(log, 'shows why its checks fail, such as a firewall that blocks port 6443'),
  };
}

interface SharedFault extends Fault {
  readonly nodes: readonly string[];
}

function faultsOf(spec: ClusterSpec, observed: Observation): readonly SharedFault[] {
  const nodes = spec.loadBalancer.nodeLocal ? spec.machines.filter(isNode) : [];
  const faults = nodes.flatMap(({ name }) => {
    const fault = faultOn(spec, observed, name);
    return fault === undefined ? [] : { ...fault, name };
  });
  return [...Map.groupBy(faults, ({ what }) => what)].map(([what, same]) => ({
    what: `the load balancer on ${abbreviateNames(same.map(({ name }) => name))} ${what}`,
    next: allOf(same.flatMap(({ next }) => next ?? [])),
    targets: same[0]?.targets,
    nodes: same.map(({ name }) => name),
  }));
}

function findingOf({ machines }: Observation, { what, next, targets, nodes }: SharedFault): Finding {
  const failure = failing('node-balancers', what, nodes);
  if (next === undefined) return failure;
  const hasServer = (name: string): boolean =>
    Object.values(machines[name]?.facts?.endpoint?.nodeBackends ?? {}).some((state) => state.startsWith('UP'));
  return {
    ...failure,
    id: 'load-balancer-trouble',
    title: 'a node cannot use every API server',
    detail: what,
    found: [what],
    layer: 'kubelet',
    ...(targets && { where: { machines: nodes, targets } }),
    isContained: nodes.every(hasServer),
    ...next,
  };
}

export const nodeBalancersWork: Condition = {
  id: 'node-balancers',
  title: "every node's load balancer sees every ready API server",
  appliesTo: ({ loadBalancer }) => loadBalancer.nodeLocal === true,
  find: (spec, observed) => faultsOf(spec, observed).map((fault) => findingOf(observed, fault)),
  summarize: (spec, observed) =>
    requireAllMachines(spec.machines.filter(isNode), observed, ok(`at ${NODE_BALANCER.authority}`)),
};

export const endpointRecordsMatch: Condition = {
  id: 'endpoint-records',
  title: "the endpoint's name resolves to the control planes",
  // Only the owner can change DNS, so no run waits for it.
  isAboutPast: true,
  appliesTo: ({ endpoint }) => endpoint.isRoundRobin === true,
  find: (spec, observed): readonly Situation[] => {
    const detail = wrongRecords(spec, observed).join('; ');
    if (detail === '') return [];
    return [
      {
        id: 'load-balancer-trouble',
        title: "the endpoint's DNS records do not match the control planes",
        found: [detail, 'nodes do not depend on these records'],
        fails: 'endpoint-records',
        detail,
        ...inspectWith(`getent ahostsv4 ${spec.endpoint.host}`, 'shows the records; correct them in your DNS zone'),
      },
    ];
  },
  summarize: (spec, { endpoint }) => (endpoint === undefined ? unknown(NOT_CHECKED) : ok(spec.endpoint.host)),
};

function wrongRecords(spec: ClusterSpec, { endpoint }: Observation): readonly string[] {
  if (endpoint === undefined) return [];
  const { host } = spec.endpoint;
  const all = controlPlanes(spec).map(({ address }) => address);
  if (endpoint.records === undefined)
    return [`${host} does not resolve on this host; it needs A records for ${all.join(', ')}`];
  const { missing, stale } = endpoint.records;
  return [
    ...missing.map((address) => `add the record ${host}. A ${address}`),
    ...stale.map((address) => `delete the record ${host}. A ${address}`),
  ];
}
