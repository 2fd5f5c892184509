// What serves the endpoint of an adopted cluster from its own machines: kube-vip, or keepalived and a proxy. Pure.
import type { OwnersBalancer } from '../../node/facts/endpoint-facts.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { parseIPv4 } from '../../spec/network/cidr.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';

type Program = OwnersBalancer['program'];

interface Seen {
  readonly machines: Readonly<Record<string, { readonly facts?: MachineFacts } | undefined>>;
  readonly endpoint?: { readonly ready: boolean };
}

export interface BalancerFault {
  readonly program: Program;
  /** Absent if the machine does not have the program. */
  readonly kind?: OwnersBalancer['kind'];
  /** `kube-vip does not run on cp2` */
  readonly text: string;
}

export interface EndpointMachine {
  readonly name: string;
  /** It can hold the virtual IP, and serve clients there. */
  readonly isUp: boolean;
  readonly faults: readonly BalancerFault[];
  /** The control planes to which it sends no client. */
  readonly failing: readonly string[];
}

export interface OwnersEndpoint {
  /** What holds the virtual IP, then the proxy if there is one. */
  readonly programs: readonly [OwnersBalancer, OwnersBalancer?];
  readonly machines: readonly EndpointMachine[];
  readonly holders: readonly string[];
  /** False: clients reach only the API server of the holder, or the program finds API servers by itself. */
  readonly hasBackends: boolean;
}

/** Undefined if the load balancer is quorate's, is on other hosts, or is a program that quorate does not know. */
export function ownersEndpoint(spec: ClusterSpec, seen: Seen): OwnersEndpoint | undefined {
  if (isOurs(spec, 'balancer') || spec.endpoint.isDirect) return undefined;
  const { host, port } = spec.endpoint;
  const factsOf = ({ name }: MachineSpec) => seen.machines[name]?.facts;
  const on = (machine: MachineSpec) => factsOf(machine)?.endpoint?.balancers ?? [];
  const resolved = spec.machines.flatMap((machine) => factsOf(machine)?.endpoint?.resolved?.[host] ?? []);
  // A name in kube-vip's settings may be another name for the endpoint.
  const holds = ({ addresses }: OwnersBalancer) =>
    addresses.some((one) => one === host || resolved.includes(one) || /^[^:]*[a-z][^:]*$/.test(one));
  const holder = spec.machines.flatMap(on).find(holds);
  if (holder === undefined) return undefined;
  const candidates = spec.machines.filter((one) => one.role === 'control-plane' || on(one).some(holds));
  const virtual = [host, ...resolved].filter((one) => !spec.machines.some(({ address }) => address === one));
  const holders = candidates.filter((one) => factsOf(one)?.addresses.some((address) => virtual.includes(address)));
  // keepalived also runs on hosts that are not in cluster.yaml.
  if (holder.program === 'keepalived' && holders.length === 0 && seen.endpoint?.ready && candidates.every(factsOf))
    return undefined;
  const isOtherPort = port !== apiServerPortOf(spec);
  const forwards = ({ servers }: OwnersBalancer) =>
    isOtherPort ? servers.length > 0 : virtual.some((address) => servers.includes(address));
  const proxy = candidates.flatMap(on).find(forwards);
  const hasBackends = proxy !== undefined || holder.hasBackends || (isOtherPort && holder.program === 'keepalived');
  const machines = candidates.map((machine): EndpointMachine => {
    const { name } = machine;
    const own = on(machine).filter(({ program }) => program === proxy?.program);
    const faults = factsOf(machine)
      ? [...faultOf(name, holder, on(machine), holds), ...(proxy ? faultOf(name, proxy, own, forwards) : [])]
      : [];
    const servers = hasBackends ? (own[0]?.servers ?? []) : ['127.0.0.1'];
    const isUp = factsOf(machine) !== undefined && faults.length === 0;
    return { name, isUp, faults, failing: unlisted(spec, machine, servers) };
  });
  return { programs: [holder, proxy], machines, holders: holders.map(({ name }) => name), hasBackends };
}

function faultOf(
  machine: string,
  { program }: OwnersBalancer,
  found: readonly OwnersBalancer[],
  serves: (one: OwnersBalancer) => boolean,
): readonly BalancerFault[] {
  const all = found.filter((one) => one.program === program);
  const states = all.filter(serves).map(({ state }) => state);
  if (states.includes('running')) return [];
  const [first] = all;
  if (first === undefined) return [{ program, text: `${machine} has no ${program}` }];
  const { kind } = first;
  if (states.includes('rejected')) return [{ program, kind, text: `${program} on ${machine} cannot read its Lease` }];
  // Debian enables a package's service at once, also one that nobody has set up for the API.
  if (states.length === 0 && kind === 'unit')
    return [{ program, text: `${program} on ${machine} is not set up for the endpoint` }];
  return [{ program, kind, text: `${program} does not run for the endpoint on ${machine}` }];
}

/** Only a list of addresses shows that a control plane is not in it. */
function unlisted(spec: ClusterSpec, machine: MachineSpec, servers: readonly string[]): readonly string[] {
  if (servers.length === 0 || servers.some((host) => parseIPv4(host) === undefined)) return [];
  const addresses = servers.map((host) => (host.startsWith('127.') ? machine.address : host));
  const listed = controlPlanes(spec).filter(({ address }) => addresses.includes(address));
  // The list may have their addresses on another network.
  if (listed.length === 0) return [];
  return controlPlanes(spec).flatMap((plane) => (listed.includes(plane) ? [] : plane.name));
}

/** Whether somebody has to tell the load balancer of a new API server, and it needs time to notice one. */
export function hasBackends(spec: ClusterSpec, seen: Seen): boolean {
  return ownersEndpoint(spec, seen)?.hasBackends ?? true;
}
