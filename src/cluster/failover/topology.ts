// Which component of the control plane depends on which, and the network paths between them. Pure.

import { isUnitUnread, type MachineFacts } from '../../node/facts/facts.ts';
import { isKeepalivedInFault } from '../../node/load-balancers/keepalived.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import type { Observation } from '../observed.ts';
import { clusterView, type MemberView } from '../view/view.ts';
import { ownersEndpoint } from './owners-endpoint.ts';

export interface Path {
  /** etcd-client: from an API server. api: from a load balancer. endpoint: to a load balancer. */
  readonly kind: 'etcd-peer' | 'etcd-client' | 'api' | 'endpoint' | 'vrrp';
  /** Machine names. */
  readonly from: string;
  readonly to: string;
  readonly host: string;
  /** Absent for VRRP. */
  readonly port?: number;
}

export interface ProbedPath extends Path {
  readonly state: 'open' | 'blocked' | 'unchecked';
}

interface Component {
  /** Its machine. */
  readonly name: string;
  readonly isUp: boolean;
}

export interface Topology {
  readonly voters: readonly Component[];
  /** `members`: those that it connects to. Absent if it uses an address that is no member's, such as a proxy. */
  readonly apiServers: readonly (Component & { readonly members?: readonly string[] })[];
  /** By VRRP priority, highest first. Empty if it is on other hosts. `failing`: API servers that it does not use. */
  readonly balancers: readonly (Component & {
    readonly failing: readonly string[];
    /** Why it does not work. For quorate's own, only while its services run. */
    readonly faults?: readonly { readonly text: string }[];
  })[];
  /** A load balancer that is cut off from all API servers gives up the virtual IP. */
  readonly hasHealthChecks: boolean;
  readonly vipHolders: readonly string[];
  readonly leader?: string;
  /** The machine whose own address is the endpoint. */
  readonly endpointMachine?: string;
}

const nameOf = ({ machine, name }: MemberView): string => machine?.name ?? name;

export function topologyOf(spec: ClusterSpec, observed: Observation): Topology {
  const { members, leader } = clusterView(spec, observed);
  const owners = ownersEndpoint(spec, observed);
  return {
    voters: members.flatMap((member) => (member.isLearner ? [] : { name: nameOf(member), isUp: member.isUp })),
    apiServers: observed.apiServers.map(({ machine: name, ready }) => ({
      name,
      isUp: ready,
      members: membersUsedBy(spec, observed, name)?.map(nameOf),
    })),
    balancers: loadBalancers(spec).map(({ name }) => ownBalancer(spec, name, observed.machines[name]?.facts)),
    hasHealthChecks: spec.loadBalancer.type === 'haproxy',
    vipHolders: observed.vipHolders,
    // quorate does not know which of the owner's machines would win, so any that works will do.
    ...(owners && { balancers: owners.machines, hasHealthChecks: true, vipHolders: [] }),
    leader: leader && nameOf(leader),
    endpointMachine: endpointMachineOf(spec, observed),
  };
}

/** quorate's load balancer on one machine. */
export function ownBalancer(spec: ClusterSpec, name: string, facts?: MachineFacts): Topology['balancers'][number] {
  const { units = {}, backends = {} } = facts ?? {};
  const runs = (unit: string) => units[`${unit}.service`]?.active || isUnitUnread(units[`${unit}.service`]);
  const failing = Object.keys(backends).filter((server) => backends[server] === 'DOWN');
  // A change of the type reaches one machine after the other.
  const isUp = runs('keepalived') && (runs('haproxy') || runs('nginx'));
  if (isUp && facts && isKeepalivedInFault(spec, facts))
    return { name, isUp: false, failing, faults: [{ text: `keepalived on ${name} is in the FAULT state` }] };
  return { name, isUp, failing };
}

/** The machine whose own address is the endpoint, or is all that the endpoint's name resolves to. */
export function endpointMachineOf(
  { endpoint: { host }, machines }: ClusterSpec,
  observed: Observation,
): string | undefined {
  const resolved = machines.flatMap(({ name, address }) =>
    (observed.machines[name]?.facts?.endpoint?.resolved?.[host] ?? []).map((one) =>
      one.startsWith('127.') ? address : one,
    ),
  );
  const [only] = new Set(resolved).size === 1 ? resolved : [];
  return machines.find(({ name, address }) => host === address || host === name || only === address)?.name;
}

function membersUsedBy(spec: ClusterSpec, observed: Observation, name: string): readonly MemberView[] | undefined {
  const { members } = clusterView(spec, observed);
  const own = members.filter((member) => nameOf(member) === name);
  const hosts = observed.machines[name]?.facts?.layout.apiServer?.etcdServers.map((url) => placeOf(url).host) ?? [];
  if (hosts.length === 0) return spec.etcd.topology === 'external' ? members : own;
  const isAt = (host: string) => (member: MemberView) =>
    member.machine?.address === host || member.clientURLs.some((url) => placeOf(url).host === host);
  const used = hosts.map((host) => (/^(127\.|localhost$|::1$)/.test(host) ? own[0] : members.find(isAt(host))));
  return used.every((member) => member !== undefined) ? used : undefined;
}

function placeOf(url = ''): Pick<Path, 'host' | 'port'> {
  if (!URL.canParse(url)) return { host: url, port: 0 };
  const { hostname, port, protocol } = new URL(url);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (protocol === 'http:' ? 80 : 443)) };
}

/** The paths between components that are up. Most carry nothing that matters until a machine fails. */
export function failoverPaths(spec: ClusterSpec, observed: Observation): readonly Path[] {
  const topology = topologyOf(spec, observed);
  const up = (machines: readonly MachineSpec[], components: readonly Component[]) =>
    machines.filter(({ name }) => components.some((one) => one.name === name && one.isUp));
  const servers = up(controlPlanes(spec), topology.apiServers);
  // A blocked path may be what keeps keepalived in FAULT.
  const running = topology.balancers.map(({ name, isUp, faults }) => ({ name, isUp: isUp || faults !== undefined }));
  const balancers = up(loadBalancers(spec), running);
  const standbys = balancers.filter(({ name }) => !observed.vipHolders.includes(name));
  const voters = clusterView(spec, observed).members.filter(({ isUp, isLearner }) => isUp && !isLearner);
  const between = (kind: Path['kind'], sources: typeof servers, targets: typeof servers, port?: number): Path[] =>
    sources.flatMap(({ name: from }) =>
      targets.map(({ name, address }) => ({ kind, from, to: name, host: address, port })),
    );
  const toMember = (kind: Path['kind'], from: string, urls: 'peerURLs' | 'clientURLs') => (member: MemberView) => ({
    kind,
    from,
    to: nameOf(member),
    ...placeOf(member[urls][0]),
  });
  const isApiPort =
    spec.endpoint.port === apiServerPortOf(spec) && balancers.every(({ role }) => role !== 'loadbalancer');
  return [
    ...voters.flatMap((voter) => voters.map(toMember('etcd-peer', nameOf(voter), 'peerURLs'))),
    ...servers.flatMap(({ name }) =>
      (membersUsedBy(spec, observed, name) ?? [])
        .filter(({ isUp }) => isUp)
        .map(toMember('etcd-client', name, 'clientURLs')),
    ),
    ...between('api', balancers, servers, apiServerPortOf(spec)),
    ...(isApiPort ? [] : between('endpoint', servers, balancers, spec.endpoint.port)),
    // A standby that did not hear the holder would hold the virtual IP too.
    ...between('vrrp', standbys, standbys),
  ].filter(({ from, to }) => from !== to);
}

/** An adopted cluster.yaml may omit etcd members. No retry would probe their paths. */
export function canProbe({ machines }: ClusterSpec, { from }: Path): boolean {
  return machines.some(({ name }) => name === from);
}
