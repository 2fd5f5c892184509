// services.bgp. MetalLB's webhook is off, and a speaker rejects its whole configuration for one bad peer.
import { parseRange } from '../network/address-range.ts';
import { parseIPv4 } from '../network/cidr.ts';
import { invalid, type SpecFinding, type SpecPath, warning } from '../problem.ts';
import { ZONE_LABEL } from '../settings/applications.ts';
import { hasIPv6 } from '../syntax.ts';
import { type CheckedMachine, listNames, type SpecView } from './view.ts';

const BGP: SpecPath = ['spec', 'services', 'bgp'];

export function* checkBgp(view: SpecView): Iterable<SpecFinding> {
  const { services } = view.spec;
  if (!services?.bgp) return;
  if (services.addresses !== null && (services.addresses ?? []).length === 0) {
    const fix = 'add a free range to services.addresses, for example: 198.51.100.0/24';
    yield warning(BGP, 'without services.addresses, there is nothing to announce', fix);
  }
  yield* checkAddresses(view);
  yield* checkZones(view);
}

function* checkAddresses({ spec: { services } }: SpecView): Iterable<SpecFinding> {
  const addresses = (services?.bgp?.peers ?? []).map((peer) => peer?.address);
  const pool = (services?.addresses ?? []).flatMap((text) => parseRange(text ?? '') ?? []);
  for (const [index, address] of addresses.entries()) {
    if (typeof address !== 'string') continue;
    const path = [...BGP, 'peers', index, 'address'];
    const number = parseIPv4(address);
    if (number === undefined) {
      const why = hasIPv6(address) ? "IPv6, which MetalLB's native BGP does not support" : 'not an IPv4 address';
      yield invalid(path, `"${address}" is ${why}`, "write the router's IPv4 address");
    } else if (addresses.indexOf(address) < index) {
      yield invalid(path, `peer ${address} is listed twice`, 'list all its zones in one entry');
    } else if (pool.some(({ first, last }) => first <= number && number <= last)) {
      yield invalid(path, `peer ${address} is inside services.addresses`, 'choose addresses that nothing else uses');
    }
  }
}

function zoneOf({ draft }: CheckedMachine): string {
  return draft.labels?.[ZONE_LABEL] ?? draft.zone ?? '';
}

/** Only warnings: a rack may be empty for a while, or be meant to get no traffic. */
function* checkZones({ spec, machines }: SpecView): Iterable<SpecFinding> {
  const peers = spec.services?.bgp?.peers ?? [];
  for (const [index, peer] of peers.entries()) {
    for (const [place, zone] of (peer?.zones ?? []).entries()) {
      if (typeof zone !== 'string' || machines.some((machine) => zoneOf(machine) === zone)) continue;
      const path = [...BGP, 'peers', index, 'zones', place];
      yield warning(path, `no machine is in zone ${zone}`, 'write the zone of the machines that reach this router');
    }
  }
  const unpeered = machines
    .filter(({ role }) => role === 'worker' || (role === 'control-plane' && spec.allowSchedulingOnControlPlanes))
    .filter((machine) => peers.every((peer) => peer?.zones?.includes(zoneOf(machine)) === false))
    .map(({ title }) => title);
  if (peers.length === 0 || unpeered.length === 0) return;
  yield warning(
    [...BGP, 'peers'],
    `no peer covers ${listNames(unpeered)}, so pods there get no traffic with externalTrafficPolicy: Local`,
    'add a peer for each zone, or one without zones',
  );
}
