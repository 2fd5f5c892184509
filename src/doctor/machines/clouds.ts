// Clouds deliver only the addresses that their API has assigned, so ARP cannot move a virtual IP there.
import type { ReachableMachine } from './types.ts';

export interface Cloud {
  readonly name: string;
  /** What lets a virtual IP work there. */
  readonly unless?: string;
}

/** By the DMI strings that cloud-init identifies them with. */
const CLOUDS: readonly (Cloud & { readonly sign: RegExp })[] = [
  { name: 'AWS', sign: /^sys_vendor Amazon EC2$|^bios_version .*amazon/m },
  { name: 'Google Cloud', sign: /^product_name Google Compute Engine$/m },
  { name: 'Azure', sign: /^chassis_asset_tag 7783-7084-3265-9085-8269-3286-77$/m },
  { name: 'Hetzner Cloud', sign: /^product_name vServer\n(?:.*\n)*sys_vendor Hetzner$/m },
  { name: 'DigitalOcean', sign: /^sys_vendor DigitalOcean$/m },
  { name: 'Alibaba Cloud', sign: /^product_name Alibaba Cloud ECS$/m },
  { name: 'Oracle Cloud', sign: /^chassis_asset_tag OracleCloud\.com$/m, unless: 'the interface is in a VLAN' },
  { name: 'OpenStack', sign: /^product_name OpenStack /m, unless: 'it is an allowed address pair of each port' },
];

/** Undefined if the machine's address is on a bridge, a tunnel or a veth: that network is not the cloud's. */
export function cloudOf({ facts, inspection }: ReachableMachine): Cloud | undefined {
  if (!inspection?.adapters?.includes(facts.interface)) return undefined;
  const lines = Object.entries(inspection.dmi ?? {}).map(([field, value]) => `${field} ${value}`);
  return CLOUDS.find(({ sign }) => sign.test(lines.sort().join('\n')));
}
