// Scans of the test cluster's own machines with nmap.
import { execa } from 'execa';
import { expect } from 'vitest';
import { page, section } from '../../helpers/manual/pages.ts';

/**
 * The TCP ports of a machine that accept connections. `from`: a process whose network namespace scans; default: this
 * host.
 */
export async function openPorts(address: string, from: number = process.pid): Promise<readonly number[]> {
  // Without the cluster's bridge, the packets would leave this host.
  expect((await execa('ip', ['route', 'get', address])).stdout).not.toContain(' via ');
  const nmap = [
    'nmap',
    ...(address.includes(':') ? ['-6'] : []),
    '-n',
    '-Pn',
    '-sS',
    '-p-',
    '--send-ip',
    '--min-rate=5000',
    '-oG',
    '-',
    address,
  ];
  const { stdout } = await execa('nsenter', ['--net', `--target=${from}`, ...nmap], { timeout: 20 * 60_000 });
  expect(stdout).toContain('1 host up');
  return [...stdout.matchAll(/(\d+)\/open\/tcp/g)].map(([, port]) => Number(port));
}

/** A process of this host in the network namespace that `readlink /proc/PID/ns/net` has printed on a machine. */
export async function processIn(namespace: string): Promise<number> {
  const { stdout } = await execa('ps', ['-e', '-o', 'netns=,pid=']);
  const pid = new RegExp(`^ *${/\d+/.exec(namespace)?.[0]} +(\\d+)$`, 'm').exec(stdout)?.[1];
  return Number(pid ?? expect.fail(`no process is in ${namespace}`));
}

/** The rows that apply to a cluster from `init`. MetalLB's speakers run where applications do. */
const ROWS = section(page('docs/get-started/requirements.md'), 'Ports')
  .text.split('\n')
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .flatMap(([, ports = '', , on = '', openTo = '', onlyWith]) => {
    if (onlyWith?.includes('addresses for Services')) return [{ ports, on: 'workers', openTo }];
    return onlyWith === '' ? [{ ports, on, openTo }] : [];
  });

export const NEIGHBOUR = ['everyone'];
export const INSIDER = [...NEIGHBOUR, 'the cluster'];
export const CONTROL_PLANE = [...INSIDER, 'control planes and etcd members'];

export function documented(machine: string, client: readonly string[], protocol = 'tcp'): readonly number[] {
  const roles = machine.startsWith('cp') ? ['nodes', 'control planes', 'etcd members'] : ['nodes', 'workers'];
  // Such as `2379, 2380/tcp` and `7946/tcp and udp`.
  const withProtocol = new RegExp(`\\d+(?=[\\d, ]*/(tcp and )?${protocol})`, 'g');
  return ROWS.filter(({ on, openTo }) => roles.includes(on) && client.includes(openTo.replace(', mesh peers', '')))
    .flatMap(({ ports }) => ports.match(withProtocol) ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}
