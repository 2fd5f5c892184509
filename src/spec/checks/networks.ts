import { DEFAULTS, NODE_CIDR_PREFIX_LENGTH } from '../defaults.ts';
import {
  type Cidr,
  cidrContains,
  cidrsOverlap,
  formatCidr,
  formatIPv4,
  hasHostBits,
  nthAddress,
  parseCidr,
  parseIPv4,
} from '../network/cidr.ts';
import { invalid, type SpecFinding, type SpecPath } from '../problem.ts';
import { ENDPOINT_FIELD, type SpecView } from './view.ts';

const POD_SUBNET: SpecPath = ['spec', 'networking', 'podSubnet'];
const SERVICE_SUBNET: SpecPath = ['spec', 'networking', 'serviceSubnet'];

interface Network {
  readonly title: string;
  readonly path: SpecPath;
  readonly cidr: Cidr;
}

/** RFC 6890, "Special-Purpose IP Address Registries". */
export const RESERVED: readonly (readonly [string, string])[] = [
  ['0.0.0.0/8', 'this network'],
  ['127.0.0.0/8', 'loopback'],
  ['169.254.0.0/16', 'link-local'],
  ['224.0.0.0/4', 'multicast'],
  ['240.0.0.0/4', 'reserved'],
];

/** Networks must overlap neither each other nor reserved ones. */
export function* checkNetworks(view: SpecView): Iterable<SpecFinding> {
  const networks = networksOf(view);
  for (const network of networks) {
    if (isSubnet(network) && hasHostBits(network.cidr)) {
      const written = `${formatIPv4(network.cidr.address)}/${network.cidr.prefixLength}`;
      const message = `${network.title} ${written} has host bits set`;
      yield invalid(network.path, message, `write: ${network.path.at(-1)}: ${formatCidr(network.cidr)}`);
    }
    yield* checkReserved(network);
  }
  for (const [index, network] of networks.entries()) {
    for (const other of networks.slice(0, index)) {
      if (!cidrsOverlap(network.cidr, other.cidr)) continue;
      const message = `${network.title} ${formatCidr(network.cidr)} overlaps the ${other.title} ${formatCidr(other.cidr)}`;
      // A default has no line in the file, so report the network that the user wrote.
      yield invalid(network.path, message, overlapFix(networks, network), { fallback: other.path });
    }
  }
}

/** False for the machines' network, which follows from the virtual IP. */
function isSubnet({ path }: Network): boolean {
  return path === POD_SUBNET || path === SERVICE_SUBNET;
}

function networksOf({ spec, machineNetwork, vipPath }: SpecView): readonly Network[] {
  const { podSubnet = DEFAULTS.podSubnet, serviceSubnet = DEFAULTS.serviceSubnet } = spec.networking ?? {};
  const candidates: readonly (readonly [string, SpecPath, Cidr | undefined])[] = [
    ["machines' network", vipPath, machineNetwork],
    ['pod subnet', POD_SUBNET, parseCidr(podSubnet ?? '')],
    ['service subnet', SERVICE_SUBNET, parseCidr(serviceSubnet ?? '')],
  ];
  return candidates.flatMap(([title, path, cidr]) => (cidr === undefined ? [] : [{ title, path, cidr }]));
}

function overlapFix(networks: readonly Network[], network: Network): string {
  const { prefixLength } = network.cidr;
  for (let second = 42; second < 256 && prefixLength >= 16; second++) {
    const free = parseCidr(`10.${second}.0.0/${prefixLength}`);
    if (free && networks.every((other) => other === network || !cidrsOverlap(free, other.cidr))) {
      return `write, for example: ${network.path.at(-1)}: ${formatCidr(free)}`;
    }
  }
  return 'choose subnets that do not overlap';
}

const EXAMPLES: ReadonlyMap<SpecPath, string> = new Map([
  [ENDPOINT_FIELD, '10.87.0.10:6443'],
  [POD_SUBNET, DEFAULTS.podSubnet],
  [SERVICE_SUBNET, DEFAULTS.serviceSubnet],
]);

function* checkReserved({ title, path, cidr }: Network): Iterable<SpecFinding> {
  for (const [text, meaning] of RESERVED) {
    const reserved = parseCidr(text);
    if (reserved === undefined || !cidrsOverlap(cidr, reserved)) continue;
    const message = `${title} ${formatCidr(cidr)} overlaps ${text}, which is ${meaning}`;
    const example = EXAMPLES.get(path) ?? '10.87.0.10';
    yield invalid(path, message, `use a private network, for example: ${path.at(-1)}: ${example}`);
    return;
  }
}

/** kubeadm's limits. */
export function* checkServiceSubnet({ spec }: SpecView): Iterable<SpecFinding> {
  const cidr = parseCidr(spec.networking?.serviceSubnet ?? '');
  if (cidr === undefined) return;
  if (cidr.prefixLength < 12) {
    const message = `service subnet ${formatCidr(cidr)} is too large: the API server accepts /12 at most`;
    yield invalid(SERVICE_SUBNET, message, `write, for example: serviceSubnet: ${formatIPv4(cidr.first)}/16`);
  } else if (nthAddress(cidr, 10) === undefined) {
    const message = `service subnet ${formatCidr(cidr)} is too small: its tenth address is the cluster's DNS`;
    yield invalid(SERVICE_SUBNET, message, 'write /28 or larger; /16 is usual');
  }
}

/** kubeadm's limit on the difference between the prefix lengths of the pod subnet and a node's CIDR. */
const MAX_NODE_BITS = 16;

/** Every node needs a /24. */
export function* checkPodSubnet({ spec, machines }: SpecView): Iterable<SpecFinding> {
  const cidr = parseCidr(spec.networking?.podSubnet ?? '');
  if (cidr === undefined) return;
  const text = formatCidr(cidr);
  const bits = NODE_CIDR_PREFIX_LENGTH - cidr.prefixLength;
  if (bits > MAX_NODE_BITS) {
    const message = `pod subnet ${text} is too large: the controller manager accepts /${NODE_CIDR_PREFIX_LENGTH - MAX_NODE_BITS} at most`;
    yield invalid(POD_SUBNET, message, `write, for example: podSubnet: ${formatIPv4(cidr.first)}/16`);
    return;
  }
  const nodes = machines.filter(({ role }) => role === 'control-plane' || role === 'worker').length;
  const room = bits < 0 ? 0 : 2 ** bits;
  if (room < Math.max(1, nodes)) {
    const message = `pod subnet ${text} has room for ${room} nodes (each takes a /${NODE_CIDR_PREFIX_LENGTH}), but there are ${nodes}`;
    yield invalid(POD_SUBNET, message, 'write a larger subnet; /16 has room for 256 nodes');
  }
}

/** The cluster's network that contains an address, for messages. */
export function containingNetwork(view: SpecView, address: string): string | undefined {
  const value = parseIPv4(address);
  if (value === undefined) return undefined;
  const inside = networksOf(view).find((network) => isSubnet(network) && cidrContains(network.cidr, value));
  return inside && `${inside.title} ${formatCidr(inside.cidr)}`;
}
