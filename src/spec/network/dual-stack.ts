// IPv6 beside IPv4, for pods and Services. etcd, SSH and the endpoint use only IPv4.
import { isIPv6 } from 'node:net';
import ipaddr from 'ipaddr.js';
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
  return ipaddr.IPv6.parse(address).toNormalizedString().split(':');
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
  const network = ipaddr.IPv6.networkAddressFromCIDR(`${address}/${prefixLength}`);
  return { address, prefixLength, network: `${network.toRFC5952String()}/${prefixLength}` };
}

export function cidr6Contains({ address, prefixLength }: Cidr6, other: string): boolean {
  return isIPv6(other) && ipaddr.IPv6.parse(other).match(ipaddr.IPv6.parse(address), prefixLength);
}

/** A local machine's unique local address shows its IPv4 address: fd00:10:87::11 for 10.87.0.11. It is in a /64. */
export function localAddress6(address: string): string {
  const [a, b, c, host] = address.split('.');
  return canonicalIPv6(`fd00:${a}:${b}:${c}::${host}`) ?? '';
}
