// Refuses a change of the endpoint that would cut off clients. Pure.
import type { Observed } from '../../cluster/observed.ts';
import { QuorateError } from '../../core/errors.ts';
import { parseIPv4 } from '../../spec/network/cidr.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import { balancerHosts, servedAddresses } from '../../spec/network/previous-endpoints.ts';
import { hasLevel } from '../../spec/owners.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../spec/types.ts';
import {
  allControlPlanes,
  apiServerAddresses,
  type CoreClient,
  coreClients,
  isBalancerHandedOver,
  isCurrent,
  isJoined,
  recordedEndpoint,
  servedNow,
  someOf,
} from './addresses.ts';

/** Throws IMMUTABLE_CHANGE, ENDPOINT_IN_USE or MACHINE_UNREACHABLE. */
export function refuseEndpointChange(spec: ClusterSpec, observed: Observed): void {
  if (!hasLevel(spec, 'manage')) return;
  const recorded = recordedEndpoint(observed);
  // A file without an endpoint moves no client: each node may have a load balancer of its own.
  if (observed.kube?.clusterConfiguration !== undefined && !spec.endpoint.isDirect && !isCurrent(spec, recorded)) {
    if (recorded !== undefined) refuseUnlisted(spec, observed, recorded);
    refuseStartWithoutMachines(spec, observed);
  }
  for (const address of endingAddresses(spec, observed)) refuseEnding(spec, observed, address);
  // Without a trace of a cluster, nothing is being switched on.
  const isKnown = observed.kube?.clusterConfiguration !== undefined || observed.kube?.record !== undefined;
  if (spec.loadBalancer.nodeLocal && isKnown) refuseNodeLocalWithoutNodes(spec, observed);
}

/** A node that returns would get the new pods of kube-proxy and the pod network, but have no load balancer for them. */
function refuseNodeLocalWithoutNodes(spec: ClusterSpec, observed: Observed): void {
  const missing = spec.machines
    .filter((machine) => observed.machines[machine.name]?.state === 'unreachable' && isJoined(observed, machine))
    .map(({ name }) => name);
  if (missing.length === 0 || coreClients(spec, observed).some(({ address }) => address === NODE_BALANCER.authority))
    return;
  const text = `loadBalancer.nodeLocal cannot be switched on while a node is unreachable: ${someOf(missing)}`;
  throw new QuorateError('MACHINE_UNREACHABLE', text, {
    hint: 'start the machine, or undo the edit and replace it first',
  });
}

/** Addresses that quorate's load balancer will stop serving. At the endpoint, the owner's takes over. */
export function endingAddresses(spec: ClusterSpec, observed: Observed): readonly string[] {
  if (isBalancerHandedOver(spec, observed)) return [];
  const staying = servedAddresses(spec).map(({ authority }) => authority);
  return servedNow(observed).filter((address) => !staying.includes(address) && !isCurrent(spec, address));
}

function refuseUnlisted(spec: ClusterSpec, observed: Observed, was: string): void {
  // An API server's own address works as long as its machine.
  if (allControlPlanes(spec, observed).some((machine) => apiServerAddresses(observed, machine).includes(was))) return;
  const entry = spec.previousEndpoints?.find(({ authority }) => authority === was);
  const isOurs = isServedByUs(observed, was);
  if (entry !== undefined && (isOurs === undefined || isOurs === (entry.type !== 'external'))) return;
  if (!isOurs && haveMachinesMoved(spec, observed, was)) return;
  const { name, authority: is } = spec.endpoint;
  const field = name === undefined ? 'spec.controlPlaneEndpoint' : 'spec.loadBalancer.virtualIP';
  const why =
    entry === undefined
      ? 'clients still use the old endpoint, and spec.previousEndpoints does not list it'
      : `its entry in spec.previousEndpoints has type ${entry.type}, but ${isOurs ? "quorate's" : 'another'} load balancer serves it`;
  throw new QuorateError('IMMUTABLE_CHANGE', `${field}: ${was} to ${is}: ${why}`, {
    data: { changes: [{ field, was, is, why }] },
    hint: `keep the old endpoint working; ${editToKeep(spec, observed, was)}`,
  });
}

/** Undefined for a DNS name, and if the machines do not show it. */
function isServedByUs(observed: Observed, address: string): boolean | undefined {
  if (servedNow(observed).includes(address)) return true;
  const isKnown = Object.values(observed.machines).some(({ facts }) => facts?.endpoint !== undefined);
  return isKnown && parseIPv4(splitEndpoint(address).host) !== undefined ? false : undefined;
}

/** After a restore, only the objects of the backup may name an endpoint that has ended. */
function haveMachinesMoved(spec: ClusterSpec, observed: Observed, was: string): boolean {
  const files = coreClients(spec, observed).filter(({ machine }) => machine !== undefined);
  return files.some(({ address }) => isCurrent(spec, address)) && files.every(({ address }) => address !== was);
}

function editToKeep(spec: ClusterSpec, observed: Observed, address: string): string {
  if (spec.endpoint.isDirect) return `write in cluster.yaml, below spec: controlPlaneEndpoint: ${address}`;
  const isNginx = Object.values(observed.machines).some(({ facts }) => facts?.units['nginx.service']?.active);
  const isOurs = isServedByUs(observed, address);
  const others = (spec.previousEndpoints ?? []).filter(({ authority }) => authority !== address);
  const entry = (endpoint: string, type: string | undefined) =>
    type === undefined || (type === 'external') === (spec.loadBalancer.type === 'external')
      ? `"${endpoint}"`
      : `{ endpoint: "${endpoint}", type: ${type} }`;
  const type = isOurs === undefined ? undefined : !isOurs ? 'external' : isNginx ? 'nginx' : 'haproxy';
  const entries = [...others.map((other) => entry(other.authority, other.type)), entry(address, type)];
  return `write in cluster.yaml, below spec: previousEndpoints: [${entries.join(', ')}]`;
}

/** A machine that returns later would present a certificate without the new name, or take the virtual IP unprepared. */
function refuseStartWithoutMachines(spec: ClusterSpec, observed: Observed): void {
  if (coreClients(spec, observed).some(({ address }) => isCurrent(spec, address))) return;
  const needed = [...controlPlanes(spec), ...balancerHosts(spec)];
  const missing = needed.flatMap(({ name }) => (observed.machines[name]?.state === 'unreachable' ? [name] : []));
  if (missing.length === 0) return;
  const text = `the endpoint cannot change while a control plane or load balancer is unreachable: ${someOf(missing)}`;
  throw new QuorateError('MACHINE_UNREACHABLE', text, {
    hint: 'start the machine, or undo the edit and replace it first',
  });
}

function refuseEnding(spec: ClusterSpec, observed: Observed, address: string): void {
  const keep = editToKeep(spec, observed, address);
  const clients = coreClients(spec, observed).filter((client) => client.address === address);
  if (clients.length > 0) throw inUse(address, clients, `${keep}; then run: quorate up`);
  const unseen = spec.machines.filter(
    (machine) => isNode(machine) && isJoined(observed, machine) && observed.machines[machine.name]?.facts === undefined,
  );
  if (unseen.length === 0) return;
  const text = `cannot check whether ${address} is still in use: ${someOf(unseen.map(({ name }) => name))} did not respond`;
  throw new QuorateError('ENDPOINT_IN_USE', text, { hint: `start the machine, or ${keep}`, data: { address } });
}

/** `otherwise`: how to make quorate move the clients that it can change. */
export function inUse(address: string, clients: readonly CoreClient[], otherwise: string): QuorateError {
  const fixes = new Set(clients.map(({ fix }) => fix ?? otherwise));
  return new QuorateError('ENDPOINT_IN_USE', `${address} is still used by ${someOf(clients.map(({ name }) => name))}`, {
    hint: [...fixes].join('; '),
    data: { address, clients },
  });
}
