// The network of a VM: a bridge in a namespace without an uplink. Its gateway leads nowhere, and is also the DHCP
// server and the DNS server.
import { execa } from 'execa';
import { exists } from '../../../../src/core/files/file.ts';

export const TAP = 'tap0';
export const MAC = '52:54:00:00:00:21';
/** The only name that the DNS server knows. Its address is the gateway's. */
export const OUTSIDE_NAME = 'outside.test';

export interface Lan {
  readonly gateway: string;
  readonly address: string;
  close(): Promise<void>;
}

/**
 * `name`: of the namespace, and of this host's link to it. `prefix`: three bytes of a /24. With `bridge`, the VM shares
 * the network of the local machines on that bridge.
 */
export async function openLan(name: string, prefix: string, bridge?: string): Promise<Lan> {
  const [gateway, address] = [`${prefix}.254`, `${prefix}.21`];
  await removeLan(name);
  await batch(
    [],
    [
      `netns add ${name}`,
      `link add ${name} type veth peer host netns ${name}`,
      bridge === undefined ? `address add ${prefix}.1/24 dev ${name}` : `link set ${name} master ${bridge}`,
      `link set ${name} up`,
    ],
  );
  await batch(
    ['-n', name],
    [
      'link set lo up',
      'link add lan up type bridge',
      `address add ${gateway}/24 dev lan`,
      'link set host master lan up',
      `tuntap add ${TAP} mode tap`,
      `link set ${TAP} master lan up`,
    ],
  );
  const dnsmasq = startInNamespace(name, [
    ...['dnsmasq', '--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--leasefile-ro'],
    ...['--address=/#/', `--host-record=${OUTSIDE_NAME},${gateway}`],
    ...[`--dhcp-range=${prefix}.0,static`, `--dhcp-host=${MAC},${address},infinite`],
  ]);
  const close = async () => {
    dnsmasq.kill();
    await dnsmasq;
    await removeLan(name);
  };
  return { gateway, address, close };
}

/** The process ends with the test, also when the test is killed. */
export function startInNamespace(name: string, argv: readonly string[]) {
  return execa('ip', ['netns', 'exec', name, 'setpriv', '--pdeathsig', 'KILL', ...argv], { reject: false });
}

async function removeLan(name: string): Promise<void> {
  if (await exists(`/sys/class/net/${name}`)) await execa('ip', ['link', 'delete', name]);
  if (await exists(`/run/netns/${name}`)) await execa('ip', ['netns', 'delete', name]);
}

async function batch(options: readonly string[], lines: readonly string[]): Promise<void> {
  await execa('ip', [...options, '-batch', '-'], { input: `${lines.join('\n')}\n` });
}
