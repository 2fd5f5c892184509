// Three racks with one host each. The router is their only gateway, and the operator works in its namespace.
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { silentContext } from '../../../src/core/context.ts';
import { readClusterRecord } from '../../../src/machines/local/records.ts';
import { makeLab, startServer } from '../../machines/drivers/ssh-subject.ts';
import { serveDns } from '../../support/applications/dns-server.ts';
import { artifactPath } from '../../support/artifacts.ts';
import { clusterFile, clusterYaml } from '../../support/clusters.ts';
import ownBootUnit from '../../support/hosts/own-boot-unit.sh';
import { nodeImageOf, Rack } from '../../support/hosts/rack.ts';
import { DEADLINE_MS } from '../../support/wait.ts';
import { IN_ROUTER, type Neighbour, POOL, ROUTER_ASN, Router } from './router.ts';

const DIRECTORY = '/var/lib/quorate-test-bgp';
/** Names the directory of the SSH keys, once the racks are complete. */
const KEYS = join(DIRECTORY, 'keys');
const RESOLV_CONF = join(DIRECTORY, 'resolv.conf');
const IS_KEPT = process.env.QUORATE_TEST_KEEP !== undefined;
const ctx = silentContext();

export const FILE: string = join(DIRECTORY, 'cluster.yaml');
export const PASSWORD_FILE: string = join(DIRECTORY, 'bgp-password');
export const AS_OPERATOR: readonly string[] = [
  ...IN_ROUTER,
  ...['sh', '-c', 'mount --bind "$0" /etc/resolv.conf && exec "$@"', RESOLV_CONF],
];
export const router: Router = new Router(DIRECTORY);

export interface Host extends Neighbour {
  readonly zone: string;
  readonly rack: Rack;
  /** The router's address in its subnet. */
  readonly gateway: string;
  readonly resolver: string;
}

function hostIn(zone: string, prefix: string, name: string, asn: number): Host {
  const rack = new Rack({ name: `e2e-bgp-${zone}`, prefix, controlPlanes: 1, workers: 2 });
  const { address } = rack.machine(name);
  return { name, zone, asn, rack, address, gateway: `${prefix}.254`, resolver: `${prefix}.1` };
}

export const CP1: Host = hostIn('a', '10.93.51', 'cp1', 64512);
export const W1: Host = hostIn('b', '10.93.52', 'w1', 64512);
export const W2: Host = hostIn('c', '10.93.53', 'w2', 4_200_000_003);
export const HOSTS: readonly Host[] = [CP1, W1, W2];

export async function sh({ rack, name }: Host, script: string, stdin?: string): Promise<string> {
  return (await rack.console(name).exec(ctx, ['sh', '-ec', script], { stdin, timeoutMs: DEADLINE_MS })).stdout.trim();
}

/** With the routers of these hosts as peers. Without any, the cluster is in layer 2 mode. */
export async function describeCluster(peered: readonly Host[] = HOSTS): Promise<void> {
  const keyPath = join(await readFile(KEYS, 'utf8'), 'key');
  const machines = HOSTS.map(({ name, zone, address }) => ({
    name,
    role: name === CP1.name ? 'control-plane' : 'worker',
    zone,
    ssh: { host: address, user: 'root', keyPath },
  }));
  const peers = peered.map(({ gateway, zone, asn }) => ({
    address: gateway,
    asn: ROUTER_ASN,
    zones: [zone],
    ...(asn !== CP1.asn && { localASN: asn }),
  }));
  const bgp = peers.length === 0 ? undefined : { localASN: CP1.asn, passwordFile: 'bgp-password', peers };
  await writeFile(FILE, clusterYaml('e2e-bgp', { machines, services: { addresses: [POOL], bgp } }));
}

/** On the router and in the operator's file. */
export async function newPassword(): Promise<string> {
  const password = crypto.randomUUID();
  await writeFile(PASSWORD_FILE, `${password}\n`, { mode: 0o600 });
  await router.configure(HOSTS, password);
  return password;
}

export async function importAgnhost(): Promise<void> {
  const archive = await artifactPath('agnhost');
  await Promise.all(
    HOSTS.map(async (host) => {
      await host.rack.console(host.name).upload(ctx, archive, '/root/agnhost.tar', 0o644);
      await sh(host, 'ctr -n k8s.io images import --local /root/agnhost.tar; rm /root/agnhost.tar');
      await host.rack.sync(host.name);
    }),
  );
}

async function install(): Promise<void> {
  await remove();
  await mkdir(DIRECTORY, { mode: 0o700 });
  await writeFile(RESOLV_CONF, `nameserver ${CP1.resolver}\n`);
  await router.create();
  await newPassword();
  const lab = makeLab();
  const image = await nodeImageOf(clusterFile('e2e-bgp', { services: { addresses: [POOL] } }));
  for (const host of HOSTS) {
    const { rack, name, zone, gateway, resolver } = host;
    await rack.prepare();
    const { bridge = '' } = (await readClusterRecord(`e2e-bgp-${zone}`)) ?? {};
    await router.plugInto(bridge, name, gateway);
    await rack.install(name, undefined, image);
    await startServer(ctx, lab, rack.console(name));
    await sh(
      host,
      `${ownBootUnit}
      systemctl enable ssh.service
      sed -i 's/^GATEWAY=.*/GATEWAY=${gateway}/' /etc/default/machine-network
      ip route replace default via ${gateway}
      echo nameserver ${resolver} > /etc/resolver
      ln -sf resolver /etc/resolv.conf`,
    );
  }
  await writeFile(KEYS, lab.directory);
}

async function remove(): Promise<void> {
  for (const { rack } of HOSTS) await rack.remove();
  await router.remove(HOSTS.map(({ name }) => name));
  if (existsSync(KEYS)) await rm(await readFile(KEYS, 'utf8'), { recursive: true, force: true });
  await rm(DIRECTORY, { recursive: true, force: true });
}

/** With QUORATE_TEST_KEEP, it uses the racks of an earlier run. The returned function stops their DNS servers. */
export async function openRacks(): Promise<() => void> {
  if (!IS_KEPT || !existsSync(KEYS)) await install();
  process.env.QUORATE_SSH_CONFIG = join(await readFile(KEYS, 'utf8'), 'config');
  await describeCluster();
  const servers = await Promise.all(
    HOSTS.map(({ resolver }) => serveDns(resolver, 'api.bgp.test', () => [CP1.address])),
  );
  return () => {
    for (const stop of servers) stop();
  };
}

export async function closeRacks(): Promise<void> {
  if (!IS_KEPT) await remove();
}
