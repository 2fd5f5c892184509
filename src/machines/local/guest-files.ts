// Identity and network of a machine, written to its disk while it is down.
import { randomUUID } from 'node:crypto';
import { mkdir, readlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { writeAtomic } from '../../core/files/atomic-file.ts';
import { readTextOrUndefined } from '../../core/files/file.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { machineNetworkOf } from './network.ts';

/** /etc/hosts, so that machines find each other without a DNS server. */
export function hostsFile(spec: ClusterSpec): string {
  const lines = spec.machines.map(({ address, name }) => `${address} ${name}`);
  return ['127.0.0.1 localhost', '::1 localhost ip6-localhost', ...lines, ''].join('\n');
}

/** Drops DNS servers at a loopback address of this host, which machines cannot reach. */
export function reachableResolvers(text: string): string {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => /^(nameserver|search|options)\s/.test(line))
    .filter((line) => !/^nameserver\s+(127\.|::1(\s|$)|0\.0\.0\.0)/.test(line))
    .map((line) => `${line}\n`)
    .join('');
}

/** systemd-resolved has the real servers in the second file (systemd-resolved.service(8)). */
const RESOLV_FILES: readonly string[] = ['/etc/resolv.conf', '/run/systemd/resolve/resolv.conf'];

/** CoreDNS exits without a server, so the last resort is this host, even if it refuses queries. */
export function resolvConf(texts: readonly string[], gateway: string): string {
  return texts.map(reachableResolvers).find((text) => text.includes('nameserver')) ?? `nameserver ${gateway}\n`;
}

async function hostResolvers(spec: ClusterSpec): Promise<string> {
  const texts = await Promise.all(RESOLV_FILES.map(async (path) => (await readTextOrUndefined(path)) ?? ''));
  return resolvConf(texts, machineNetworkOf(spec).gateway);
}

/** For /usr/lib/quorate/boot (images/base-packages.ts). */
export function networkEnv(spec: ClusterSpec, machine: MachineSpec): string {
  const { gateway, prefixLength } = machineNetworkOf(spec);
  return `ADDRESS=${machine.address}\nPREFIX_LENGTH=${prefixLength}\nGATEWAY=${gateway}\n`;
}

/** The default route has no gateway: this host forwards no IPv6. */
function ipv6DropIn(address: string): string {
  return `[Service]
ExecStartPost=ip -6 address replace ${address}/64 dev host0 nodad
ExecStartPost=ip -6 route replace default dev host0
`;
}

/**
 * Writes to `upper`, the writable layer of the root. The machine id never changes: journals, VRRP and Kubernetes use
 * it.
 */
export async function writeGuestFiles(spec: ClusterSpec, machine: MachineSpec, upper: string): Promise<void> {
  const write = async (path: string, content: string, mode = 0o644) => {
    const target = join(upper, path);
    await mkdir(dirname(target), { recursive: true, mode: 0o755 });
    await writeAtomic(target, content, mode);
  };
  const id = await readTextOrUndefined(join(upper, 'etc/machine-id'));
  if (!/^[0-9a-f]{32}\n$/.test(id ?? '')) await write('etc/machine-id', `${randomUUID().replaceAll('-', '')}\n`, 0o444);
  await write('etc/hostname', `${machine.name}\n`);
  await write('etc/hosts', hostsFile(spec));
  await write('etc/quorate/network.env', networkEnv(spec, machine));
  if (machine.address6 !== undefined)
    await write('etc/systemd/system/quorate-boot.service.d/ipv6.conf', ipv6DropIn(machine.address6));
  // A symlink means that the machine runs its own resolver.
  const isLink = await readlink(join(upper, 'etc/resolv.conf')).catch(() => undefined);
  if (isLink === undefined) await write('etc/resolv.conf', await hostResolvers(spec));
}
