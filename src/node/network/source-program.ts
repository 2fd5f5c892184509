// networking.allowedSources as a classic BPF program for tc. It needs nothing of the kernel that Cilium does not need.
import type { Family, SourceRule } from '../../spec/network/allowed-sources.ts';
import { parseIPv4 } from '../../spec/network/cidr.ts';
import { canonicalIPv6, groupsOf } from '../../spec/network/dual-stack.ts';

/** struct sock_filter. A jump names how many instructions it skips. */
type Instruction = readonly [code: number, ifTrue: number, ifFalse: number, operand: number];

// From linux/bpf_common.h, linux/filter.h and linux/pkt_cls.h.
const loadField = (field: number): Instruction => [0x20, 0, 0, -0x1000 + field];
const loadFromHeader = (offset: number): Instruction => [0x40, 0, 0, offset];
const setHeader = (offset: number): Instruction => [0x01, 0, 0, offset];
const and = (mask: number): Instruction => [0x54, 0, 0, mask];
const ifEqual = (value: number, ifTrue: number, ifFalse: number): Instruction => [0x15, ifTrue, ifFalse, value];
const skip = (count: number): Instruction => [0x05, 0, 0, count];
const NEXT_FILTER: Instruction = [0x06, 0, 0, -1];
const DROP: Instruction = [0x06, 0, 0, 2];
const [PROTOCOL, HARDWARE_TYPE, NETWORK_HEADER] = [0, 28, -0x100000];
const [ETHERNET, ETHERNET_HEADER_BYTES] = [1, 14];

const HEADERS: Readonly<Record<Family, { protocol: number; source: number; destination: number }>> = {
  ip: { protocol: 0x0800, source: 12, destination: 16 },
  ip6: { protocol: 0x86dd, source: 8, destination: 24 },
};

/** As `tc filter ... bpf direct-action bytecode` takes and prints it. */
export function sourceProgram(rules: readonly SourceRule[]): string {
  const program = [
    // NETWORK_HEADER alone would miss a header that a network card has left in a page.
    ...[setHeader(NETWORK_HEADER), loadField(HARDWARE_TYPE), ifEqual(ETHERNET, 0, 1), setHeader(ETHERNET_HEADER_BYTES)],
    ...rules.flatMap(checkFamily),
    NEXT_FILTER,
  ];
  return [program.length, ...program.map((fields) => fields.map((field) => field >>> 0).join(' '))].join(',');
}

function checkFamily({ family, destinations, sources }: SourceRule): readonly Instruction[] {
  const { protocol, source, destination } = HEADERS[family];
  const checkSources = [...sources.flatMap((network) => ifIn(network, source, NEXT_FILTER)), DROP];
  const checkDestinations = [NEXT_FILTER];
  for (const network of destinations)
    checkDestinations.unshift(...ifIn(network, destination, skip(checkDestinations.length)));
  const body = [...checkDestinations, ...checkSources];
  return [loadField(PROTOCOL), ifEqual(protocol, 1, 0), skip(body.length), ...body];
}

/** Runs `then` if the address at `offset` of the IP header is in the network. */
function ifIn(network: string, offset: number, then: Instruction): readonly Instruction[] {
  const [address = '', length = '128'] = network.split('/');
  const program = [then];
  // From the end, because a jump needs the length of what follows.
  for (const [index, word] of [...wordsOf(address).entries()].reverse()) {
    const bits = Math.min(32, Number(length) - 32 * index);
    if (bits <= 0) continue;
    const mask = -1 << (32 - bits);
    const load = [loadFromHeader(offset + 4 * index), ...(bits === 32 ? [] : [and(mask)])];
    program.unshift(...load, ifEqual(word & mask, 0, program.length));
  }
  return program;
}

function wordsOf(address: string): readonly number[] {
  const ipv4 = parseIPv4(address);
  if (ipv4 !== undefined) return [ipv4];
  const groups = groupsOf(canonicalIPv6(address) ?? '').map((group) => Number.parseInt(group, 16));
  return [0, 2, 4, 6].map((index) => (groups[index] ?? 0) * 0x10000 + (groups[index + 1] ?? 0));
}
