import { hostPort } from '../../core/network/host-port.ts';
import { DEFAULTS, FIRST_MACHINE_OFFSET, VIP_OFFSET } from '../defaults.ts';
import { cidrContains, formatCidr, formatIPv4, parseIPv4 } from '../network/cidr.ts';
import { PORTS_IN_USE } from '../network/ports.ts';
import { invalid, type SpecFinding } from '../problem.ts';
import { hasIPv6 } from '../syntax.ts';
import { sshHostProblem } from './hosts/ssh-hosts.ts';
import { isHostName } from './names.ts';
import { containingNetwork } from './networks.ts';
import { hasNoBalancer } from './no-balancer.ts';
import { isExternalLoadBalancer } from './roles.ts';
import { type CheckedMachine, ENDPOINT_FIELD, type SpecView, VIRTUAL_IP_FIELD } from './view.ts';

export function* checkEndpoint(view: SpecView): Iterable<SpecFinding> {
  const { endpoint, vip } = view;
  if (endpoint === undefined) return;
  const { host, port } = endpoint;
  if (port < 1 || port > 65535) {
    yield invalid(
      ENDPOINT_FIELD,
      `port ${port} in spec.controlPlaneEndpoint is not within 1-65535`,
      `write: controlPlaneEndpoint: ${hostPort(host, 6443)}`,
    );
  } else if (PORTS_IN_USE.has(port)) {
    const message = `port ${port} in spec.controlPlaneEndpoint is used by another control plane component`;
    yield invalid(ENDPOINT_FIELD, message, `write: controlPlaneEndpoint: ${hostPort(host, 6443)}`);
  }
  if (hasNoBalancer(view)) return;
  yield* checkVirtualIP(view, host);
  if (vip !== undefined) {
    yield* checkVip(view, vip);
  } else if (isHostName(host) && view.spec.loadBalancer?.virtualIP === undefined) {
    yield* checkEndpointName(view, host);
  }
}

/** loadBalancer.virtualIP applies only if the endpoint is a DNS name. */
function* checkVirtualIP(view: SpecView, host: string): Iterable<SpecFinding> {
  const written = view.spec.loadBalancer?.virtualIP;
  if (typeof written !== 'string' || written === host) return;
  if (isExternalLoadBalancer(view)) {
    const message = `loadBalancer.virtualIP ${written} has no effect: with type external, your own load balancer has the address`;
    yield invalid(VIRTUAL_IP_FIELD, message, 'remove it, or write: type: haproxy', { at: 'key' });
  } else if (parseIPv4(host) !== undefined) {
    const message = `spec.controlPlaneEndpoint makes ${host} the virtual IP, and loadBalancer.virtualIP says ${written}`;
    yield invalid(VIRTUAL_IP_FIELD, message, 'remove it, or write a DNS name as controlPlaneEndpoint', { at: 'key' });
  }
}

/** Only an external load balancer allows a DNS name as endpoint without a virtual IP. */
function* checkEndpointName(view: SpecView, host: string): Iterable<SpecFinding> {
  const isLocal = view.machines.some(({ driver }) => driver === 'local');
  if (isExternalLoadBalancer(view) && !isLocal) return;
  const message = isExternalLoadBalancer(view)
    ? `spec.controlPlaneEndpoint "${host}" is a name, but local machines are in its /24, so it must be an IPv4 address`
    : `spec.controlPlaneEndpoint "${host}" is a name, but keepalived needs an IPv4 address as virtual IP`;
  const near = view.machines.find(({ driver, address }) => driver === 'ssh' && address)?.address;
  const example = near === undefined ? '10.87.0.10' : addressSuggester(view)(near);
  const fix = isExternalLoadBalancer(view)
    ? "write your load balancer's address, for example: controlPlaneEndpoint: 10.87.0.10:6443; add the name to certSANs"
    : `keep the name, and write a free address of the machines' network: loadBalancer: { virtualIP: ${example} }`;
  yield invalid(ENDPOINT_FIELD, message, fix);
}

function* checkVip(view: SpecView, vip: string): Iterable<SpecFinding> {
  const inside = containingNetwork(view, vip);
  // With local machines, checkNetworks reports the overlap.
  if (inside !== undefined && view.machineNetwork === undefined) {
    yield invalid(
      view.vipPath,
      `the virtual IP ${vip} is inside the ${inside}`,
      "write a free address of the machines' own network",
    );
  }
  // An external load balancer may run on this host, which is the gateway.
  if (isExternalLoadBalancer(view) && vip === view.gateway) return;
  const special = view.machineNetwork && specialAddress(view, vip);
  if (special === undefined || special === 'the virtual IP') return;
  const free = formatIPv4((view.machineNetwork?.first ?? 0) + VIP_OFFSET);
  const example =
    view.vipPath === VIRTUAL_IP_FIELD
      ? `virtualIP: ${free}`
      : `controlPlaneEndpoint: ${hostPort(free, view.endpoint?.port ?? DEFAULTS.port)}`;
  yield invalid(view.vipPath, `the virtual IP ${vip} is ${special}`, `write, for example: ${example}`);
}

/** Each machine needs an address of its own. */
export function* checkAddresses(view: SpecView): Iterable<SpecFinding> {
  const owners = new Map<string, CheckedMachine>();
  const suggest = addressSuggester(view);
  for (const machine of view.machines) {
    const { address, path, driver, draft } = machine;
    const place = [...path, 'address'];
    if (address === undefined) {
      if (draft.address === undefined) yield* missingAddress(view, machine);
      continue;
    }
    const owner = owners.get(address);
    if (owner === undefined) owners.set(address, machine);
    else
      yield invalid(
        place,
        clash(machine, owner, address),
        `write a free address, for example: address: ${suggest(address)}`,
      );
    const wrong = addressProblem(view, address, driver === 'ssh');
    if (wrong !== undefined) {
      const message = `address ${address} of ${machine.title} ${wrong}`;
      yield invalid(place, message, `write a free address, for example: address: ${suggest(address)}`);
    }
  }
}

function clash(machine: CheckedMachine, owner: CheckedMachine, address: string): string {
  const how = owner.isAddressWritten || owner.driver === 'ssh' ? '' : ', which was assigned that address automatically';
  return `address ${address} of ${machine.title} is already the address of ${owner.title}${how}`;
}

function* missingAddress(view: SpecView, machine: CheckedMachine): Iterable<SpecFinding> {
  const { driver, path, title, role } = machine;
  if (driver === 'ssh' && typeof machine.draft.ssh?.host === 'string') {
    const { host } = machine.draft.ssh;
    const problem = sshHostProblem(host);
    const what = problem?.what ?? (hasIPv6(host) ? 'is an IPv6 address' : 'is a name');
    const message = `${title} has no address, and its ssh.host "${host}" ${what}`;
    if (problem === undefined)
      yield invalid(path, message, 'add address, with the IPv4 address for the other machines');
    else yield invalid([...path, 'ssh', 'host'], message, problem.fix);
  } else if (driver !== undefined && driver !== 'ssh' && role !== undefined && view.machineNetwork !== undefined) {
    const message = `${formatCidr(view.machineNetwork)} has no free address for ${title}`;
    yield invalid(path, message, 'remove machines, or write an address: some below .11 are free');
  }
}

/** Returns the text that follows the address in a message. */
function addressProblem(view: SpecView, address: string, isHost: boolean): string | undefined {
  const value = parseIPv4(address);
  if (value === undefined) return undefined;
  const network = view.machineNetwork;
  const special = specialAddress(view, address);
  if (special !== undefined) return `is ${special}`;
  if (network !== undefined && !isHost && !cidrContains(network, value)) {
    return `is outside the machines' network ${formatCidr(network)}, which is the /24 of the endpoint`;
  }
  const octet = Math.floor(value / 2 ** 24);
  if (octet === 0 || octet === 127 || octet >= 224) return 'cannot be the address of a machine';
  const inside = containingNetwork(view, address);
  // checkNetworks reports overlapping networks once.
  const isReported = network !== undefined && cidrContains(network, value);
  return inside === undefined || isReported ? undefined : `is inside the ${inside}`;
}

function specialAddress(view: SpecView, address: string): string | undefined {
  const { machineNetwork, gateway, vip, spec } = view;
  if (machineNetwork !== undefined) {
    const network = formatCidr(machineNetwork);
    if (address === formatIPv4(machineNetwork.first)) return `the network address of ${network}`;
    if (address === formatIPv4(machineNetwork.last)) return `the broadcast address of ${network}`;
    if (address === gateway) return `this host's own address in ${network}, the machines' gateway`;
  }
  // kubeadm accepts a machine's own address as the endpoint.
  const mayBeMachine = spec.adopted !== undefined && isExternalLoadBalancer(view);
  return address === vip && !mayBeMachine ? 'the virtual IP' : undefined;
}

/** Suggests each free address only once, from the network of the invalid address. */
function addressSuggester(view: SpecView): (near: string) => string {
  const taken = new Set([view.vip, view.gateway, ...view.machines.map((machine) => machine.address)]);
  return (near) => {
    const base = view.machineNetwork?.first ?? Math.floor((parseIPv4(near) ?? 0) / 256) * 256;
    let offset = FIRST_MACHINE_OFFSET['control-plane'] as number;
    while (taken.has(formatIPv4(base + offset)) && offset < 254) offset += 1;
    const address = formatIPv4(base + offset);
    taken.add(address);
    return address;
  };
}
