// Ranges of IPv4 addresses in services.addresses.
import { parseCidr, parseIPv4 } from './cidr.ts';

export interface AddressRange {
  readonly first: number;
  readonly last: number;
}

/** `FIRST-LAST`, a network, or one address. `first` may be greater than `last`, which the checks report. */
export function parseRange(text: string): AddressRange | undefined {
  if (text.includes('/')) return parseCidr(text);
  const ends = text.split('-').map(parseIPv4);
  const [first, last] = [ends[0], ends.at(-1)];
  return first === undefined || last === undefined || ends.length > 2 ? undefined : { first, last };
}
