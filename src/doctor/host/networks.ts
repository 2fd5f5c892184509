import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { virtualRouterId } from '../../node/load-balancers/keepalived.ts';
import { CLUSTER_PATH } from '../../node/paths.ts';
import { cidrsOverlap, parseCidr } from '../../spec/network/cidr.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Host } from './host.ts';
import { failed, type HostCheck, type HostFinding, isLocal, ok, skipped, unchecked, warning } from './types.ts';

/** A network of the cluster. */
interface Range {
  readonly name: string;
  readonly cidr: string;
}

function rangesOf(spec: ClusterSpec): readonly Range[] {
  const { podSubnet, serviceSubnet } = spec.networking;
  const own =
    spec.machineNetwork === undefined ? [] : [{ name: "the machines' network", cidr: spec.machineNetwork.subnet }];
  return [...own, { name: 'podSubnet', cidr: podSubnet }, { name: 'serviceSubnet', cidr: serviceSubnet }].filter(
    ({ cidr }) => cidr !== '',
  );
}

export const subnetCheck: HostCheck = {
  id: 'subnets',
  title: "the cluster's subnets are free on this host",
  onlyLinux: true,
  run: async (ctx, { host, spec }) => {
    const routes = await readRoutes(ctx, host);
    if (!routes) return unchecked('`ip` is not installed');
    const isMachine = await hasJoined(host, spec);
    const isOwn = (route: HostNetwork) => isOwnBridge(route, spec) || (isMachine && POD_DEVICES.test(route.device));
    const clashes = rangesOf(spec).flatMap((range) =>
      routes.filter((route) => overlaps(route, range) && !isOwn(route)).map((route) => ({ range, route })),
    );
    if (clashes.length === 0) {
      return ok(
        rangesOf(spec)
          .map(({ name, cidr }) => `${name} ${cidr}`)
          .join(', '),
      );
    }
    const texts = clashes.map(
      ({ range, route }) => `${range.name} ${range.cidr} overlaps ${route.destination} on ${route.device}`,
    );
    return failed(
      texts.join('; '),
      'choose free ranges in cluster.yaml; for local machines: quorate init picks a free subnet',
    );
  },
};

/** Interfaces of flannel and the CNI plugins. */
const POD_DEVICES = /^(cni0|flannel\.\d+)$/;

/** True if this host is a machine of the cluster. */
async function hasJoined(host: Host, { name }: ClusterSpec): Promise<boolean> {
  return (await host.read(CLUSTER_PATH))?.trim() === name;
}

function overlaps(route: HostNetwork, { cidr }: Range): boolean {
  const text = route.destination.includes('/') ? route.destination : `${route.destination}/32`;
  const [a, b] = [parseCidr(text), parseCidr(cidr)];
  return a !== undefined && b !== undefined && cidrsOverlap(a, b);
}

/** The bridge of this cluster, if it is running. */
function isOwnBridge(route: HostNetwork, { machineNetwork }: ClusterSpec): boolean {
  return machineNetwork !== undefined && route.source === machineNetwork.gateway;
}

export const defaultRouteCheck: HostCheck = {
  id: 'default-route',
  title: 'machines can reach other networks',
  onlyLinux: true,
  run: async (ctx, { host, spec }) => {
    const routes = await readRoutes(ctx, host);
    if (!routes) return unchecked('`ip` is not installed');
    const defaults = routes.filter(({ destination }) => destination === 'default');
    const fixed = `every machine has a fixed address`;
    if (defaults.length === 0 && (await hostsClusterMachines(ctx, host, spec))) {
      return warning(
        `${fixed}; this host has no default route, so pods cannot reach other networks`,
        'ip route add default via ROUTER',
      );
    }
    if (!isLocal(spec)) return skipped('hosts over SSH have their own routes');
    const devices = [...new Set(defaults.map(({ device }) => device))].join(', ');
    return ok(`${fixed}; default route over ${devices}`);
  },
};

export const vipCheck: HostCheck = {
  id: 'vip',
  title: 'the virtual IP is not in use',
  onlyLinux: true,
  run: async (ctx, { host, spec }) => {
    const { vip, port } = spec.endpoint;
    if (spec.loadBalancer.type === 'external') return skipped('the load balancer is external');
    if (vip === undefined) return skipped(`${spec.endpoint.host} is a DNS name`);
    const own = known(await readAddresses(ctx, host));
    const holder = own.find(({ address }) => address === vip);
    if (holder && (await hasJoined(host, spec)))
      return ok(`${vip}: this host is a machine of the cluster, and holds it`);
    if (holder) return failed(`${vip} is this host's own address, on ${holder.device}`, CHOOSE);
    if (isLocal(spec)) {
      const isUp = own.some(({ address }) => address === spec.machineNetwork?.gateway);
      return isUp ? ok(`${vip}: the running cluster holds it`) : vipOfNoNetwork(ctx, host, vip, port);
    }
    const sign = await signOfLife(ctx, host, vip, port);
    if (sign !== undefined)
      return warning(`${vip} ${sign}: fine if this cluster is running already`, `if it is not: ${CHOOSE}`);
    if (await isOnLink(ctx, host, vip)) return ok(`${vip} does not answer`);
    return skipped(`this host is not in the network of ${vip}; the load balancers probe it`);
  },
};

/** ARP and VRRP cross no router. */
async function isOnLink(ctx: Context, host: Host, address: string): Promise<boolean> {
  const range = { name: 'vip', cidr: `${address}/32` };
  return known(await readRoutes(ctx, host)).some((route) => route.isConnected && overlaps(route, range));
}

const CHOOSE =
  'write a free address into cluster.yaml: controlPlaneEndpoint, or loadBalancer.virtualIP if the endpoint is a DNS name';

/** Only users resolve the name, not machines, so a wrong DNS record breaks only kubeconfigs. */
export const endpointNameCheck: HostCheck = {
  id: 'endpoint-name',
  title: "the endpoint's name resolves to the virtual IP",
  run: async (ctx, { host, spec }) => {
    const { name, vip } = spec.endpoint;
    if (name === undefined || vip === undefined) return skipped('the endpoint is not a DNS name for a virtual IP');
    const { exitCode, stdout } = await host.run(ctx, ['getent', 'ahostsv4', name]);
    if (exitCode === NO_PROGRAM) return unchecked('`getent` is not installed');
    const found = [...new Set(stdout.split('\n').flatMap((line) => line.split(/\s+/)[0] || []))];
    const record = `add the DNS record: ${name}. A ${vip}`;
    if (found.length === 0)
      return warning(
        `${name} does not resolve on this host`,
        `${record}; for this host alone: echo '${vip} ${name}' >> /etc/hosts`,
      );
    if (found.every((address) => address === vip)) return ok(`${name} is ${vip}`);
    return warning(`${name} is ${found.join(' and ')}, not ${vip}`, record.replace('add', 'correct'));
  },
};

/** The shell's exit code for a program that is not there. */
const NO_PROGRAM = 127;
/** The exit code of `timeout`. */
const TIMED_OUT = 124;

/** Before the bridge of a local cluster exists, the address can only be in use if there is a route to it. */
async function vipOfNoNetwork(ctx: Context, host: Host, vip: string, port: number): Promise<HostFinding> {
  const routes = known(await readRoutes(ctx, host)).filter(({ destination }) => destination !== 'default');
  const range = { name: 'vip', cidr: `${vip}/32` };
  if (!routes.some((route) => overlaps(route, range))) return ok(`${vip} is in no network of this host yet`);
  const sign = await signOfLife(ctx, host, vip, port);
  return sign === undefined ? ok(`${vip} does not answer`) : failed(`${vip} ${sign}`, CHOOSE);
}

/** The connection attempt makes the kernel send an ARP request. */
async function signOfLife(ctx: Context, host: Host, address: string, port: number): Promise<string | undefined> {
  if (await host.answers(ctx, address, port)) return `answers at port ${port}`;
  const { stdout } = await host.run(ctx, ['ip', '-4', 'neigh', 'show', address]);
  const hardware = /lladdr (\S+)/.exec(stdout)?.[1];
  return hardware === undefined || /FAILED|INCOMPLETE/.test(stdout) ? undefined : `answers ARP from ${hardware}`;
}

/** The load balancer needs the port. */
export const portCheck: HostCheck = {
  id: 'ports',
  title: "the endpoint's port is free",
  onlyLinux: true,
  run: async (ctx, { host, spec }) => {
    if (isLocal(spec)) return ok('local machines have their own ports');
    if (spec.loadBalancer.type === 'external') return skipped('the load balancer is external');
    if (!(await isOneOfTheMachines(ctx, host, spec))) return skipped('no machine of the cluster is on this host');
    const { exitCode, stdout } = await host.run(ctx, ['ss', '-Hltn', 'sport', '=', `:${spec.endpoint.port}`]);
    if (exitCode !== 0) return unchecked('`ss` is not installed');
    if (await hasJoined(host, spec)) return ok('this host is a machine of the cluster, and uses it');
    const listeners = stdout
      .trim()
      .split('\n')
      .filter(Boolean)
      .map((line) => line.split(/\s+/)[3] ?? '');
    if (listeners.length === 0) return ok(`nothing listens at port ${spec.endpoint.port} on this host`);
    return warning(
      `port ${spec.endpoint.port} is taken here: ${listeners.join(', ')}`,
      `ss -ltnp 'sport = :${spec.endpoint.port}'`,
    );
  },
};

/** True if machines of the cluster run on this host, or are this host. */
export async function hostsClusterMachines(ctx: Context, host: Host, spec: ClusterSpec): Promise<boolean> {
  return isLocal(spec) || (await isOneOfTheMachines(ctx, host, spec));
}

async function isOneOfTheMachines(ctx: Context, host: Host, spec: ClusterSpec): Promise<boolean> {
  const own = known(await readAddresses(ctx, host)).map(({ address }) => address);
  return spec.machines.some(({ address }) => own.includes(address));
}

/** VRRP groups with the same router ID take over each other's address (RFC 5798). */
export const vrrpCheck: HostCheck = {
  id: 'vrrp',
  title: "no other VRRP group uses the machines' network",
  run: async (ctx, { host, spec }) => {
    if (spec.endpoint.vip === undefined || spec.loadBalancer.type === 'external')
      return skipped('the cluster does not use VRRP');
    if (isLocal(spec)) return ok('local machines have their own network');
    const byHand = 'on a control plane run: timeout 5 tcpdump -c 3 -ni any ip proto 112';
    if ((await host.which('tcpdump')) === undefined) return unchecked(`needs tcpdump; ${byHand}`);
    if (!host.hasProc || !(await isOnLink(ctx, host, spec.endpoint.vip)))
      return unchecked(`needs a Linux host in the machines' network; ${byHand}`);
    const { exitCode, stdout } = await host.run(
      ctx,
      ['timeout', '3', 'tcpdump', '-l', '-c', '50', '-ni', 'any', 'ip', 'proto', '112'],
      6000,
    );
    if (exitCode !== 0 && exitCode !== TIMED_OUT) return unchecked('tcpdump cannot capture packets; it needs root');
    const packets = [...stdout.matchAll(/(\d+(?:\.\d+){3}) > .*vrid (\d+)/g)].map(([, from, id]) => ({
      from,
      id: Number(id),
    }));
    const others = packets.filter(({ from }) => !spec.machines.some(({ address }) => address === from));
    const own = virtualRouterId(spec);
    const clash = others.find(({ id }) => id === own);
    if (clash !== undefined)
      return warning(
        `${clash.from} uses the cluster's VRRP router id ${own}`,
        'give that group another id, or the cluster another controlPlaneEndpoint',
      );
    const ids = [...new Set(others.map(({ id }) => id))].join(', ');
    return ok(
      ids === '' ? 'no other VRRP packet in three seconds' : `other groups have ${ids}, the cluster has ${own}`,
    );
  },
};

/** A route of this host. */
export interface HostNetwork {
  /** 10.0.0.0/24, or `default`. */
  readonly destination: string;
  readonly device: string;
  /** This host's address on that network. */
  readonly source?: string;
  /** The kernel made the route for an address of this host. A VPN adds its routes itself. */
  readonly isConnected?: boolean;
}

/** A check that throws is reported as unchecked. */
function known<T>(answer: T | undefined): T {
  if (answer === undefined) throw new QuorateError('HOST_TOOL_MISSING', '`ip` is not installed');
  return answer;
}

/** IPv4 routes; undefined if `ip` is not installed. */
export async function readRoutes(ctx: Context, host: Host): Promise<readonly HostNetwork[] | undefined> {
  const { exitCode, stdout } = await host.run(ctx, ['ip', '-4', '-json', 'route', 'show']);
  if (exitCode !== 0) return undefined;
  const routes = JSON.parse(stdout.trim() || '[]') as {
    dst?: string;
    dev?: string;
    prefsrc?: string;
    protocol?: string;
  }[];
  return routes.map(({ dst = '', dev = '', prefsrc, protocol }) => ({
    destination: dst,
    device: dev,
    source: prefsrc,
    isConnected: protocol === 'kernel',
  }));
}

/** IPv4 addresses; undefined if `ip` is not installed. */
export async function readAddresses(
  ctx: Context,
  host: Host,
): Promise<readonly { readonly device: string; readonly address: string }[] | undefined> {
  const { exitCode, stdout } = await host.run(ctx, ['ip', '-4', '-json', 'addr', 'show']);
  if (exitCode !== 0) return undefined;
  const links = JSON.parse(stdout.trim() || '[]') as { ifname?: string; addr_info?: { local?: string }[] }[];
  return links.flatMap(({ ifname = '', addr_info = [] }) =>
    addr_info.flatMap(({ local }) => (local === undefined ? [] : [{ device: ifname, address: local }])),
  );
}
