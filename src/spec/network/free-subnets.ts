// Chooses networks for a new cluster.
import { QuorateError } from '../../core/errors.ts';
import { DEFAULTS } from '../defaults.ts';
import { type Cidr, cidrContains, cidrsOverlap, formatCidr, parseCidr, parseIPv4 } from './cidr.ts';

const numbers = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, n) => first + n);

/** Also single addresses. A VPN replaces the default route with two halves, and these are no networks. */
function networksOf(texts: readonly string[]): readonly Cidr[] {
  const all = texts.flatMap((text) => parseCidr(text.includes('/') ? text : `${text}/32`) ?? []);
  return all.filter(({ prefixLength }) => prefixLength > 1);
}

function freeOf(candidates: readonly string[], used: readonly Cidr[]): readonly string[] {
  return networksOf(candidates)
    .filter((candidate) => !used.some((other) => cidrsOverlap(candidate, other)))
    .map(formatCidr);
}

/** The first 10.87.N.0/24 that overlaps no other network. Throws NETWORK_CLASH if all are in use. */
export function freeSubnet(usedCidrs: readonly string[]): string {
  const candidates = numbers(0, 255).map((third) => `10.87.${third}.0/24`);
  const [free] = freeOf(candidates, networksOf(usedCidrs));
  if (free !== undefined) return free;
  throw new QuorateError('NETWORK_CLASH', 'no network of 10.87.0.0/16 is free on this host', {
    hint: 'choose a private /24 yourself: quorate init --subnet 10.99.0.0/24',
  });
}

/** Docker takes its networks from 172.17 upwards. The last block is the shared address space of RFC 6598. */
const CANDIDATES: readonly string[] = [
  DEFAULTS.podSubnet,
  DEFAULTS.serviceSubnet,
  ...numbers(44, 255).map((second) => `10.${second}.0.0/16`),
  ...[...numbers(28, 31), ...numbers(16, 27).reverse()].map((second) => `172.${second}.0.0/16`),
  ...numbers(96, 127).map((second) => `100.${second}.0.0/16`),
];

/** RFC 1918 and RFC 6598. */
const PRIVATE_BLOCKS = ['10.0.0.0/8', '172.16.0.0/12', '100.64.0.0/10'];

export interface Surroundings {
  /** Of the machines and the endpoint. */
  readonly addresses: readonly string[];
  /** The networks of such addresses, as far as they are known. */
  readonly networks: readonly string[];
  /** Other networks to keep free. */
  readonly routes?: readonly string[];
}

export interface ClusterSubnets {
  readonly podSubnet: string;
  readonly serviceSubnet: string;
}

/**
 * The defaults, unless they overlap. An address does not show how large its network is, so one of an unknown network
 * claims its whole private block. Throws NETWORK_CLASH.
 */
export function clusterSubnets({ addresses, networks, routes = [] }: Surroundings): ClusterSubnets {
  const values = addresses.flatMap((address) => parseIPv4(address) ?? []);
  const unplaced = values.filter((value) => !networksOf(networks).some((network) => cidrContains(network, value)));
  const blocks = networksOf(PRIVATE_BLOCKS).filter((block) => unplaced.some((value) => cidrContains(block, value)));
  const own = networksOf([...networks, ...addresses]);
  const routed = [...own, ...networksOf(routes)];
  for (const avoided of [[...routed, ...blocks], routed, own]) {
    const [podSubnet, serviceSubnet] = freeOf(CANDIDATES, avoided);
    if (podSubnet !== undefined && serviceSubnet !== undefined) return { podSubnet, serviceSubnet };
  }
  throw new QuorateError(
    'NETWORK_CLASH',
    'the networks of this host and the machines leave no /16 for pods and Services',
    {
      hint: 'pass a smaller --subnet',
    },
  );
}
