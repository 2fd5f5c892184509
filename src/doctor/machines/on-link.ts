// Addresses that are announced with ARP, which crosses no router: the virtual IP, and those of Services.

import { addressOfUrl } from '../../cluster/addons/api-users.ts';
import { ifPresent } from '../../core/reading.ts';
import type { LinkNetwork, MachineFacts } from '../../node/facts/facts.ts';
import { KEEPALIVED_CONFIG_PATH } from '../../node/paths.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { parseRange } from '../../spec/network/address-range.ts';
import { type Cidr, parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import { type ClusterSpec, isNode, loadBalancers } from '../../spec/types.ts';
import { type Cloud, cloudOf } from './clouds.ts';
import {
  type MachineCheck,
  type MachineCheckInput,
  type MachineProblem,
  type ReachableMachine,
  reachableMachines,
} from './types.ts';

/** `validate` checks the network of local machines, and `machine-address` reports a machine without its address. */
function hostsOf(input: MachineCheckInput): readonly ReachableMachine[] {
  return reachableMachines(input).filter(
    ({ machine, facts }) => !differsIn('checks', machine) && facts.interface !== '' && facts.networks !== undefined,
  );
}

/** `addresses`: one address, a range or a network. */
function networksWith({ networks = [] }: MachineFacts, addresses: string): readonly LinkNetwork[] {
  const wanted = parseRange(addresses);
  return networks.filter(({ cidr }) => {
    const network = parseCidr(cidr);
    return wanted && network && network.first <= wanted.first && wanted.last <= network.last;
  });
}

/** keepalived uses the interface that has the machine's address. */
const isOnLink = (facts: MachineFacts, vip: string): boolean =>
  networksWith(facts, vip).some(({ device }) => device === facts.interface);

const ownNetworks = (facts: MachineFacts): readonly string[] =>
  (facts.networks ?? []).flatMap(({ device, cidr }) =>
    device === facts.interface && !cidr.endsWith('/32') ? cidr : [],
  );

export const virtualIpNetworkCheck: MachineCheck = {
  id: 'machine-virtual-ip-network',
  title: 'every load balancer is in the network of the virtual IP',
  find: (input) => {
    const { spec } = input;
    const { vip } = spec.endpoint;
    if (vip === undefined) return [];
    const names = loadBalancers(spec).map(({ name }) => name);
    const balancers = hostsOf(input).filter(({ machine }) => names.includes(machine.name));
    return balancers.flatMap((seen): MachineProblem[] => {
      const cloud = cloudOf(seen);
      if (cloud !== undefined) return [cloudProblem(input, seen, vip, cloud)];
      const what = whyUnusable(seen.facts, vip);
      if (what === undefined) return [];
      const state = isEstablished(input, seen, vip) ? 'warning' : 'failed';
      const fix = virtualIpFix(spec, balancers, seen, vip);
      return [{ machine: seen.machine.name, state, what, fix }];
    });
  },
};

function cloudProblem(input: MachineCheckInput, seen: ReachableMachine, vip: string, cloud: Cloud): MachineProblem {
  const { name, unless } = cloud;
  // The owner of a cluster that serves the address already has found a way.
  const isServed = Object.values(input.observed.machines).some(({ facts }) => facts?.addresses.includes(vip));
  return {
    machine: seen.machine.name,
    state: unless === undefined && seen.isNew && !isServed ? 'failed' : 'warning',
    what: `runs on ${name}, whose network does not deliver the virtual IP ${vip}${unless ? ` unless ${unless}` : ''}`,
    fix: "write the cloud's load balancer as controlPlaneEndpoint, with loadBalancer: { type: external }; see docs/get-started/cloud.md",
  };
}

function whyUnusable(facts: MachineFacts, vip: string): string | undefined {
  const networks = networksWith(facts, vip);
  const [first] = networks;
  if (first === undefined) {
    const own = ownNetworks(facts).join(', ') || 'only a /32 address';
    return `is not in the network of the virtual IP ${vip}: ${facts.interface} has ${own}`;
  }
  if (!isOnLink(facts, vip))
    return `has the network of the virtual IP ${vip} on ${first.device}, but would announce it on ${facts.interface}`;
  // A /31 has no broadcast address (RFC 3021).
  const isBroadcast = (network: Cidr | undefined) => network && network.size > 2 && network.last === parseIPv4(vip);
  if (!networks.every(({ cidr }) => isBroadcast(parseCidr(cidr)))) return undefined;
  return `cannot hold the virtual IP ${vip}: it is the broadcast address of ${first.cidr}`;
}

/** Whether the cluster already relies on this off-link virtual IP, as it can behind a router. Then we only warn. */
function isEstablished({ observed }: MachineCheckInput, seen: ReachableMachine, vip: string): boolean {
  const all = Object.values(observed.machines).flatMap(({ name, facts }) =>
    facts === undefined || observed.wipeForeign?.includes(name) ? [] : [facts],
  );
  const isVip = (address: string | undefined) => address !== undefined && splitEndpoint(address).host === vip;
  const serving = all.filter(({ endpoint }) => endpoint?.served.some(isVip));
  const hasClient = all.some(({ endpoint }) =>
    Object.values(endpoint?.servers ?? {}).some((url) => isVip(addressOfUrl(url))),
  );
  const isInUse = serving.length > 0 || hasClient;
  if (!isInUse) return false;
  const isServedOffLink = serving.some((facts) => whyUnusable(facts, vip) !== undefined);
  if (isServedOffLink) return true;
  const isBalancerAlready = seen.facts.files[KEEPALIVED_CONFIG_PATH] !== undefined;
  if (!seen.isNew) return isBalancerAlready;
  // A new host passes only as a repair: no load balancer is left, or it replaces a node.
  const isReinstalled =
    ifPresent(observed.kube)?.nodes.some(({ address }) => address === seen.machine.address) === true;
  return serving.length === 0 || isReinstalled;
}

function virtualIpFix(
  { endpoint }: ClusterSpec,
  balancers: readonly ReachableMachine[],
  { facts, isNew }: ReachableMachine,
  vip: string,
): string {
  const field = endpoint.name === undefined ? 'spec.controlPlaneEndpoint' : 'spec.loadBalancer.virtualIP';
  const shared = ownNetworks(facts).find((cidr) => balancers.every((other) => isOnLink(other.facts, cidr)));
  const [network] = networksWith(facts, vip);
  const canMove = isNew && network !== undefined && !isOnLink(facts, vip);
  const route = `ip route add ${vip}/32 dev ${facts.interface}`;
  return [
    ...(canMove ? [`set the address of each load balancer in cluster.yaml to the one in ${network.cidr}`] : []),
    shared === undefined
      ? 'put the load balancers into one layer 2 network, or use your own: loadBalancer: { type: external }, or only DNS: { type: none }'
      : `write a free address of ${shared} as ${field}`,
    ...(network === undefined
      ? [`if your network delivers ${vip} to ${facts.interface}, run on each load balancer: ${route}`]
      : []),
  ].join('; or ');
}

/** Only a warning: the cluster itself works, and a router may forward the range to the nodes. */
export const serviceAddressesCheck: MachineCheck = {
  id: 'machine-service-addresses',
  title: 'services.addresses fit the networks of the nodes',
  find: (input) =>
    hostsOf(input).flatMap(({ machine, facts }): MachineProblem[] => {
      const { services } = input.spec;
      if (services?.bgp) return isNode(machine) ? unroutedAddresses(machine.name, facts, services.addresses) : [];
      // MetalLB announces on every interface.
      const outside = (services?.addresses ?? []).filter((range) => networksWith(facts, range).length === 0);
      if (!isNode(machine) || outside.length === 0) return [];
      const what = `is not in the network of ${outside.join(', ')}: clients may not reach a Service that it announces`;
      const fix =
        "write free addresses of the nodes' network as spec.services.addresses, or route the range to the nodes, for example with services.bgp";
      return [{ machine: machine.name, state: 'warning', what, fix }];
    }),
};

/** Neighbours ask for such an address by ARP, and never use the router's route. */
function unroutedAddresses(machine: string, facts: MachineFacts, addresses: readonly string[]): MachineProblem[] {
  const inside = addresses.filter((range) => networksWith(facts, range).length > 0);
  if (inside.length === 0) return [];
  const what = `is in the network of ${inside.join(', ')}: with BGP, clients in that network do not reach Services`;
  return [{ machine, state: 'warning', what, fix: 'write a range outside all subnets as spec.services.addresses' }];
}

/** Only a warning: cilium.config can leave the routes to something else. */
export const nativeRoutingCheck: MachineCheck = {
  id: 'machine-native-routing',
  title: 'the nodes share a network, if pod traffic has no tunnel',
  find: (input) => {
    const { cni, cilium } = input.spec.networking;
    const [first, ...others] = hostsOf(input).filter(({ machine }) => isNode(machine));
    if (cni !== 'cilium' || cilium?.routing !== 'native' || first === undefined) return [];
    return others
      .filter(({ facts }) => networksWith(facts, first.machine.address).length === 0)
      .map(({ machine }) => ({
        machine: machine.name,
        state: 'warning',
        what: `is not in the network of ${first.machine.name}: Cilium cannot add routes between their pods`,
        fix: 'write below spec.networking.cilium: routing: tunnel',
      }));
  },
};
