// Old endpoints that still work, and what quorate's load balancer serves because of them.

import { hostPort } from '../../core/network/host-port.ts';
import { DEFAULTS } from '../defaults.ts';
import { splitEndpoint } from '../syntax.ts';
import {
  type BalancerType,
  type ClusterSpec,
  loadBalancers,
  type MachineSpec,
  type PreviousEndpoint,
} from '../types.ts';
import { parseIPv4 } from './cidr.ts';

export type PreviousEndpointEntry = string | { readonly endpoint: string; readonly type: BalancerType };

/** What decides the type of an entry that names none. */
export interface EntryDefaults {
  readonly type: BalancerType;
  readonly machineAddresses: readonly (string | undefined)[];
  /** A port that API servers take at every address of the load balancers' machines. */
  readonly takenPort?: number;
}

export function resolvePreviousEndpoint(entry: PreviousEndpointEntry, defaults: EntryDefaults): PreviousEndpoint {
  const { host, port = DEFAULTS.port } = splitEndpoint(typeof entry === 'string' ? entry : entry.endpoint);
  const isApiServer = defaults.machineAddresses.includes(host) || port === defaults.takenPort;
  const type = typeof entry !== 'string' ? entry.type : isApiServer ? 'external' : defaults.type;
  return { host, port, authority: hostPort(host, port), type };
}

interface PortsDraft {
  readonly adopted?: { readonly apiServerPort?: number | null } | null;
  readonly machines?: readonly ({ readonly role?: string | null } | null | undefined)[] | null;
}

/** See EntryDefaults. kubeadm's API servers listen at every address. */
export function takenPortOf({ adopted, machines }: PortsDraft): number | undefined {
  const isDedicated = machines?.some((machine) => machine?.role === 'loadbalancer');
  return adopted && !isDedicated ? (adopted.apiServerPort ?? DEFAULTS.port) : undefined;
}

/** The load balancer that quorate runs, for the endpoint or only for a previous one. */
export function ownBalancerType(spec: ClusterSpec): Exclude<BalancerType, 'external'> | undefined {
  const addresses = (spec.previousEndpoints ?? []).filter(({ host }) => parseIPv4(host) !== undefined);
  return [spec.loadBalancer, ...addresses].map(({ type }) => type).find((type) => type !== 'external');
}

/** Like loadBalancers, but also while they serve only a previous endpoint. */
export function balancerHosts(spec: ClusterSpec): readonly MachineSpec[] {
  const type = ownBalancerType(spec);
  return type === undefined ? [] : loadBalancers({ ...spec, loadBalancer: { type } });
}

/** A virtual IP and a port. */
export interface ServedAddress {
  readonly vip: string;
  readonly port: number;
  /** vip:port */
  readonly authority: string;
}

/** Where quorate's load balancer listens, the endpoint first. An old name gets its port at the current virtual IP. */
export function servedAddresses({ endpoint, loadBalancer, previousEndpoints = [] }: ClusterSpec): ServedAddress[] {
  const current = loadBalancer.type === 'external' ? undefined : endpoint.vip;
  const previous = previousEndpoints
    .filter(({ type }) => type !== 'external')
    .map(({ host, port }) => ({ vip: parseIPv4(host) === undefined ? current : host, port }));
  const all = [{ vip: current, port: endpoint.port }, ...previous].flatMap(({ vip, port }) =>
    vip === undefined ? [] : [{ vip, port, authority: hostPort(vip, port) }],
  );
  return [...new Map(all.map((address) => [address.authority, address])).values()];
}
