// IPv6 beside IPv4, for pods and Services. etcd, SSH and the endpoint use only IPv4.
import { BlockList, isIPv6 } from 'node:net';
import type { ClusterSpec, MachineSpec, Networking } from '../types.ts';

export function isDualStack({ networking }: Pick<ClusterSpec, 'networking'>): boolean {
  return networking.podSubnetV6 !== undefined;
}

const both = (...families: readonly (string | undefined)[]): string => families.filter(Boolean).join(',');

/** As Kubernetes' flags take them: 10.42.0.0/16,fd42::/56. */
export function podSubnets({ podSubnet, podSubnetV6 }: Networking): string {
  return both(podSubnet, podSubnetV6);
}

export function serviceSubnets({ serviceSubnet, serviceSubnetV6 }: Networking): string {
  return both(serviceSubnet, serviceSubnetV6);
}

export function nodeAddresses({ address, address6 }: MachineSpec): string {
  return both(address, address6);
}

/** Undefined for anything but an IPv6 address without a zone. Otherwise its spelling of RFC 5952. */
export function canonicalIPv6(text: string): string | undefined {
  return isIPv6(text) && !text.includes('%') ? new URL(`http://[${text}]`).hostname.slice(1, -1) : undefined;
}

/** The eight groups of a canonical address. */
export function groupsOf(address: string): readonly string[] {
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter(Boolean));
  return [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail];
}

export interface Cidr6 {
  readonly address: string;
  readonly prefixLength: number;
  /** With host bits cleared: fd42::/56. */
  readonly network: string;
}

export function parseCidr6(text = ''): Cidr6 | undefined {
  const [written = '', length] = text.split('/');
  const [address, prefixLength] = [canonicalIPv6(written), Number(length)];
  if (address === undefined || !(prefixLength <= 128)) return undefined;
  const masked = groupsOf(address).map((group, index) => {
    const hostBits = Math.min(16, Math.max(0, 16 * (index + 1) - prefixLength));
    return ((Number.parseInt(group, 16) >> hostBits) << hostBits).toString(16);
  });
  return { address, prefixLength, network: `${canonicalIPv6(masked.join(':'))}/${prefixLength}` };
}

export function cidr6Contains({ address, prefixLength }: Cidr6, other: string): boolean {
  const list = new BlockList();
  list.addSubnet(address, prefixLength, 'ipv6');
  return list.check(other, 'ipv6');
}

/** A local machine's unique local address shows its IPv4 address: fd00:10:87::11 for 10.87.0.11. It is in a /64. */
export function localAddress6(address: string): string {
  const [a, b, c, host] = address.split('.');
  return canonicalIPv6(`fd00:${a}:${b}:${c}::${host}`) ?? '';
}
