// Debian's BIRD in a network namespace without an uplink, and a second namespace behind it for clients.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';

const [ROUTER, CLIENT] = ['quorate-bgp-router', 'quorate-bgp-client'];
export const IN_ROUTER: readonly string[] = ['ip', 'netns', 'exec', ROUTER];
export const IN_CLIENT: readonly string[] = ['ip', 'netns', 'exec', CLIENT];
export const POOL = '10.93.55.0/24';
export const CLIENTS = '10.93.54.0/24';
export const ROUTER_ASN = 64500;

export interface Neighbour {
  readonly name: string;
  readonly address: string;
  readonly asn: number;
}

async function ip(line: string): Promise<string> {
  return (await execa('ip', line.split(' '))).stdout;
}

export class Router {
  readonly #config: string;
  readonly #socket: string;

  constructor(directory: string) {
    this.#config = join(directory, 'bird.conf');
    this.#socket = join(directory, 'bird.ctl');
  }

  async create(): Promise<void> {
    for (const name of [ROUTER, CLIENT]) {
      await ip(`netns add ${name}`);
      await ip(`-n ${name} link set lo up`);
    }
    await ip(`-n ${ROUTER} link add client up type veth peer name router netns ${CLIENT}`);
    await ip(`-n ${ROUTER} address add 10.93.54.1/24 dev client`);
    await ip(`-n ${CLIENT} address add 10.93.54.2/24 dev router`);
    await ip(`-n ${CLIENT} link set router up`);
    await ip(`-n ${CLIENT} route add default via 10.93.54.1`);
    // Hashes addresses, protocol and ports. Policy 1 would reuse the random hash of the client's socket.
    const settings = ['ip_forward=1', 'fib_multipath_hash_policy=3', 'fib_multipath_hash_fields=0x37'];
    await this.exec('sysctl', '-w', ...settings.map((setting) => `net.ipv4.${setting}`));
  }

  /** Gives the router a port with this name and address on a bridge of this host. */
  async plugInto(bridge: string, port: string, address: string): Promise<void> {
    await ip(`link add bgp-${port} up master ${bridge} type veth peer name to-${port} netns ${ROUTER}`);
    await ip(`-n ${ROUTER} address add ${address}/24 dev to-${port}`);
    await ip(`-n ${ROUTER} link set to-${port} up`);
  }

  /** Starts BIRD, or reloads it. The settings are those of docs/guides/bgp.md. */
  async configure(neighbours: readonly Neighbour[], password: string): Promise<void> {
    const config = `router id 10.93.54.1;
protocol device { }
protocol kernel { merge paths on; ipv4 { export all; }; }
template bgp node {
  local as ${ROUTER_ASN};
  passive on;
  password "${password}";
  error wait time 1, 5;
  ipv4 { import where net ~ [ ${POOL}{32,32} ]; export none; };
}
${neighbours.map(({ name, address, asn }) => `protocol bgp ${name} from node { neighbor ${address} as ${asn}; }`).join('\n')}
`;
    await writeFile(this.#config, config, { mode: 0o600 });
    await this.birdc('configure').catch(() => this.exec('bird', '-c', this.#config, '-s', this.#socket));
  }

  async exec(...argv: readonly string[]): Promise<string> {
    return (await execa('ip', [...IN_ROUTER.slice(1), ...argv])).stdout;
  }

  async birdc(command: string): Promise<string> {
    return (await execa('birdc', ['-s', this.#socket, command])).stdout;
  }

  /** Where the kernel sends packets for an address, sorted. */
  async nextHops(address: string): Promise<readonly string[]> {
    return [...((await ip(`-n ${ROUTER} route show ${address}`)).match(/(?<=via )\S+/g) ?? [])].sort();
  }

  /** BGP packets vanish during `work`, so no connection is closed: that is how a dead router looks. */
  async whileDead(work: () => Promise<void>): Promise<void> {
    await this.exec('nft', 'table ip dead { chain out { type filter hook output priority 0; tcp sport 179 drop; }; }');
    await work().finally(() => this.exec('nft', 'delete table ip dead'));
  }

  /** Idempotent. */
  async remove(ports: readonly string[]): Promise<void> {
    await execa('birdc', ['-s', this.#socket, 'down'], { reject: false });
    // An SSH connection can keep the namespace, and so its links, for a while.
    for (const port of ports) await execa('ip', ['link', 'delete', `bgp-${port}`], { reject: false });
    for (const name of [ROUTER, CLIENT]) await execa('ip', ['netns', 'delete', name], { reject: false });
  }
}
