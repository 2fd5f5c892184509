// Parses the network facts of facts.sh: addresses and routes.
import type { Records } from '../../core/processes/script.ts';
import type { LinkNetwork, MachineFacts } from '../../node/facts/facts.ts';
import { formatCidr, parseCidr } from '../../spec/network/cidr.ts';

export function parseNetworkFacts(
  of: Records,
  address: string,
): Pick<MachineFacts, 'interface' | 'addresses' | 'networks' | 'addresses6' | 'advertisedInterfaces'> {
  const listed = (kind: string) => of(kind).map(([name = '', cidr = '']) => ({ name, ip: cidr.split('/')[0] ?? '' }));
  const addresses = listed('address');
  const own = addresses.find(({ ip }) => ip === address)?.name ?? '';
  return {
    interface: own,
    addresses: addresses.map(({ ip }) => ip).filter((ip) => ip !== '127.0.0.1'),
    ...(addresses.length === 0 ? {} : { networks: linkNetworks(of) }),
    addresses6: listed('address6').flatMap(({ name, ip }) => (name === own ? ip : [])),
    advertisedInterfaces: [...new Set(of('advertised').flat())].sort(),
  };
}

function linkNetworks(of: Records): readonly LinkNetwork[] {
  // A /32 address, such as a virtual IP that the machine holds, says nothing about its neighbours.
  const subnets = of('address').filter(([, cidr = '']) => cidr.includes('/') && !cidr.endsWith('/32'));
  const networks = [...subnets, ...of('on-link')].flatMap(([device = '', text = '']) => {
    // Skips `default`: without a gateway it leads into a tunnel.
    const network = parseCidr(text.includes('/') ? text : `${text}/32`);
    return network === undefined || device === 'lo' ? [] : [{ device, cidr: formatCidr(network) }];
  });
  return [...new Map(networks.map((one) => [`${one.device} ${one.cidr}`, one])).values()];
}
