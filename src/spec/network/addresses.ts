// Assigns machine addresses. An address depends only on earlier machines, so appending a machine changes no other
// address.

import { FIRST_MACHINE_OFFSET, GATEWAY_OFFSET, LOCAL_PREFIX_LENGTH } from '../defaults.ts';
import type { DriverKind, Role } from '../types.ts';
import { type Cidr, cidrOf, formatIPv4, nthAddress, parseIPv4 } from './cidr.ts';

/** Fields may be missing, because checks also run on unfinished files. */
export interface AddressableMachine {
  readonly role: Role | undefined;
  readonly driver: DriverKind | undefined;
  /** As written in the file; null if the value is not an address. */
  readonly address?: string | null;
  /** ssh.host, the default address for ssh. */
  readonly sshHost: string | undefined;
}

/** Local machines are in the /24 of the virtual IP. */
export function machineNetworkOf(vip: string): Cidr | undefined {
  const address = parseIPv4(vip);
  return address === undefined ? undefined : cidrOf(address, LOCAL_PREFIX_LENGTH);
}

/** This host's address in that network. */
export function gatewayOf(network: Cidr): string {
  return formatIPv4(network.first + GATEWAY_OFFSET);
}

/** A machine without an address gets the first free address in its role's range; undefined if the range is full. */
export function assignAddresses(
  machines: readonly AddressableMachine[],
  network: Cidr | undefined,
  vip: string | undefined,
): readonly (string | undefined)[] {
  const taken = new Set<string>();
  if (vip !== undefined) taken.add(vip);
  return machines.map((machine) => {
    const address = addressOf(machine, network, taken);
    if (address !== undefined) taken.add(address);
    return address;
  });
}

function addressOf(
  machine: AddressableMachine,
  network: Cidr | undefined,
  taken: ReadonlySet<string>,
): string | undefined {
  if (machine.address === null) return undefined;
  if (machine.address !== undefined) return machine.address;
  const { driver, role, sshHost } = machine;
  if (driver === 'ssh') return sshHost !== undefined && parseIPv4(sshHost) !== undefined ? sshHost : undefined;
  if (driver === undefined || role === undefined || network === undefined) return undefined;
  // The last address is the broadcast address.
  for (let offset: number = FIRST_MACHINE_OFFSET[role]; offset < network.size - 1; offset++) {
    const candidate = nthAddress(network, offset);
    if (candidate !== undefined && !taken.has(candidate)) return candidate;
  }
  return undefined;
}
