// The machines that each check examines. A check passes only for those, and is skipped if there are none.
import { differsIn } from '../../spec/local-differences.ts';
import { type ClusterSpec, etcdMachines, isNode, loadBalancers } from '../../spec/types.ts';
import { hasTunnels } from './known-issues.ts';
import { egressTargets } from './outside.ts';
import type { ReachableMachine } from './types.ts';

/** Returns why the check leaves the machine out, or false. */
type Limit = (seen: ReachableMachine, spec: ClusterSpec) => string | false;

const hosts: Limit = ({ machine }) => differsIn('checks', machine) && 'only for hosts over SSH';
const nodes: Limit = ({ machine }) => !isNode(machine) && 'only for nodes';
const newMachines: Limit = ({ isNew }) => !isNew && 'only before a machine joins';
const withVirtualIp: Limit = (_seen, { endpoint, loadBalancer }) =>
  (endpoint.vip === undefined || loadBalancer.type === 'external') && 'quorate manages no virtual IP';

/** By the id of the check. Other checks examine every machine. */
const LIMITS: Readonly<Record<string, readonly Limit[]>> = {
  'machine-virtual-ip': [withVirtualIp],
  'machine-virtual-ip-network': [
    withVirtualIp,
    hosts,
    ({ machine }, spec) => !loadBalancers(spec).includes(machine) && 'only for load balancers',
  ],
  'machine-service-addresses': [
    (_seen, { services }) => !services?.addresses?.length && 'services.addresses is not set',
    hosts,
    nodes,
  ],
  'machine-native-routing': [
    (_seen, { networking }) => networking.cilium?.routing !== 'native' && "only for Cilium's native routing",
    hosts,
    nodes,
  ],
  'machine-system': [hosts],
  'machine-cgroups': [hosts, nodes],
  'machine-vmxnet3': [(_seen, spec) => !hasTunnels(spec) && 'quorate manages no tunnels', hosts, nodes],
  'machine-cpu': [hosts],
  'machine-memory': [hosts],
  'machine-disk': [hosts],
  'machine-disk-latency': [
    hosts,
    ({ machine }, spec) => !etcdMachines(spec).includes(machine) && 'only for etcd members',
  ],
  'machine-clock': [hosts],
  'machine-services': [newMachines],
  'machine-manifests': [({ isNew }) => isNew && 'only after a machine has joined'],
  'machine-ports': [newMachines, ({ facts }) => facts.foreign !== undefined && 'another cluster uses the machine'],
  'machine-reachability': [(_seen, { machines }) => machines.length === 1 && 'there is only one machine'],
  'machine-forwarding': [nodes],
  'machine-name-servers': [nodes],
  'machine-outside': [
    ({ machine }, spec) => egressTargets(spec, machine).length === 0 && 'cluster.yaml names no proxy or registry',
  ],
};

export function whyLeftOut(id: string, seen: ReachableMachine, spec: ClusterSpec): string | undefined {
  return LIMITS[id]?.map((limit) => limit(seen, spec)).find((reason) => reason !== false);
}
