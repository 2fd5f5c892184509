// IPv4 arithmetic. Addresses are unsigned 32-bit numbers.
import ipaddr from 'ipaddr.js';

export interface Cidr {
  /** As written before the slash. Differs from `first` if host bits are set. */
  readonly address: number;
  readonly prefixLength: number;
  /** The network address. */
  readonly first: number;
  /** The broadcast address. */
  readonly last: number;
  readonly size: number;
}

/** Patterns also go to the JSON Schema, so they have no lookahead. */
const OCTET = '(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])';
export const IPV4_PATTERN: RegExp = new RegExp(`^(${OCTET}\\.){3}${OCTET}$`);
export const CIDR_PATTERN: RegExp = new RegExp(`^(${OCTET}\\.){3}${OCTET}/(3[0-2]|[12]?[0-9])$`);
const CIDR = CIDR_PATTERN.source.slice(1, -1);
const CIDR_V6 = '[0-9a-fA-F]*:[0-9a-fA-F:]*/[0-9]{1,3}';
/** An IPv4 network, perhaps with an IPv6 network before or after it. */
export const DUAL_STACK_PATTERN: RegExp = new RegExp(`^(${CIDR}(,${CIDR_V6})?|${CIDR_V6},${CIDR})$`);

/** The halves of `10.244.0.0/16,fd00::/56`. */
export function splitFamilies(text: string): { readonly v4?: string; readonly v6?: string } {
  const parts = text.split(',').map((part) => part.trim());
  return { v4: parts.find((part) => CIDR_PATTERN.test(part)), v6: parts.find((part) => part.includes(':')) };
}

export function parseIPv4(text: string): number | undefined {
  // The library also reads octal and short forms, which Kubernetes refuses.
  return IPV4_PATTERN.test(text) ? numberOf(ipaddr.IPv4.parse(text)) : undefined;
}

const numberOf = ({ octets }: ipaddr.IPv4): number => Buffer.from(octets).readUInt32BE();

export function formatIPv4(address: number): string {
  if (!Number.isInteger(address) || address < 0 || address > 0xffffffff)
    throw new RangeError(`no IPv4 address: ${address}`);
  return ipaddr.IPv4.parse(String(address)).toString();
}

export function parseCidr(text: string): Cidr | undefined {
  if (!CIDR_PATTERN.test(text)) return undefined;
  const [address, prefixLength] = ipaddr.IPv4.parseCIDR(text);
  return cidrOf(numberOf(address), prefixLength);
}

/** The network of an address. */
export function cidrOf(address: number, prefixLength: number): Cidr {
  const size = 2 ** (32 - prefixLength);
  const first = address - (address % size);
  return { address, prefixLength, first, last: first + size - 1, size };
}

/** With host bits cleared. */
export function formatCidr(cidr: Cidr): string {
  return `${formatIPv4(cidr.first)}/${cidr.prefixLength}`;
}

/** True for a network such as 10.42.0.5/16, which has host bits set. */
export function hasHostBits(cidr: Cidr): boolean {
  return cidr.address !== cidr.first;
}

export function cidrContains(cidr: Cidr, address: number): boolean {
  return address >= cidr.first && address <= cidr.last;
}

export function cidrsOverlap(a: Cidr, b: Cidr): boolean {
  return a.first <= b.last && b.first <= a.last;
}

/** 0 is the network address. Undefined after the end of the network. */
export function nthAddress(cidr: Cidr, n: number): string | undefined {
  return Number.isInteger(n) && n >= 0 && n < cidr.size ? formatIPv4(cidr.first + n) : undefined;
}
