// The network of a cluster's machines on this host: a bridge with the gateway address, and NAT.

import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { exists, readdirOrEmpty, readTextOrUndefined } from '../../core/files/file.ts';
import { stateDir } from '../../core/files/paths.ts';
import { runCommand } from '../../core/processes/command.ts';
import { type Cidr, cidrsOverlap, parseCidr } from '../../spec/network/cidr.ts';
import { isDualStack, localAddress6 } from '../../spec/network/dual-stack.ts';
import { peerNetworks } from '../../spec/network/mesh.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { ensureNat, hasNat, removeNat } from './firewall.ts';
import { bridgeName } from './layout.ts';
import { listLocalClusters } from './records.ts';

/** `addr_assign_type` of an interface whose MAC address was set explicitly. */
const NET_ADDR_SET = '3';

/** Throws SPEC_INVALID if there is none; validation gives every local cluster one. */
export function machineNetworkOf(spec: ClusterSpec): NonNullable<ClusterSpec['machineNetwork']> {
  if (spec.machineNetwork) return spec.machineNetwork;
  throw new QuorateError('SPEC_INVALID', `cluster ${spec.name} has local machines but no machine network`);
}

export async function interfaceNames(): Promise<ReadonlySet<string>> {
  return new Set(await readdirOrEmpty('/sys/class/net'));
}

/** Throws NETWORK_CLASH with the interface or cluster that already uses the subnet. */
export async function refuseNetworkConflict(ctx: Context, spec: ClusterSpec, ownBridge: string): Promise<void> {
  const { subnet } = machineNetworkOf(spec);
  const [routes, addresses] = await Promise.all([
    runCommand(ctx, ['ip', '-json', '-4', 'route', 'show', 'table', 'all']),
    runCommand(ctx, ['ip', '-json', '-4', 'address']),
  ]);
  const hostUses = subnetsInUse(routes.stdout, addresses.stdout)
    .filter(({ owner }) => owner !== ownBridge)
    .map((use) => ({ ...use, owner: `interface ${use.owner}` }));
  const clusterUses = (await listLocalClusters())
    .filter((cluster) => cluster.spec.name !== spec.name)
    .flatMap(({ spec: { name, machineNetwork } }) =>
      machineNetwork ? [{ subnet: machineNetwork.subnet, owner: `cluster ${name}` }] : [],
    );
  const clash = findNetworkConflict(subnet, [...clusterUses, ...hostUses]);
  if (clash === undefined) return;
  const text = `subnet ${subnet} is in use: ${clash.owner} has ${clash.subnet}`;
  const data = { subnet, usedBy: clash.owner, usedSubnet: clash.subnet };
  if (clash.owner !== `interface ${bridgeName(spec.name)}`) throw new QuorateError('NETWORK_CLASH', text, { data });
  const why = `a cluster ${spec.name} exists on this host, and the state directory ${stateDir()} does not have it`;
  throw new QuorateError('NETWORK_CLASH', `${text}\n${why}`, {
    hint: 'run quorate as the user who built that cluster, or set QUORATE_STATE_DIR to its state directory',
    data,
  });
}

/** A subnet that this host uses, and the interface or cluster that has it. */
interface SubnetInUse {
  readonly subnet: string;
  readonly owner: string;
}

/** Ignores default routes, which overlap everything. */
export function findNetworkConflict(wanted: string, uses: readonly SubnetInUse[]): SubnetInUse | undefined {
  const subnet = parseSubnet(wanted);
  if (subnet === undefined) return undefined;
  return uses.find((use) => {
    const other = parseSubnet(use.subnet);
    return other !== undefined && other.prefixLength > 0 && cidrsOverlap(subnet, other);
  });
}

/** `ip` prints a single address without /32. `default` is no subnet. */
function parseSubnet(text: string): Cidr | undefined {
  return parseCidr(text.includes('/') ? text : `${text}/32`);
}

/** From `ip -json -4 route show table all` and `ip -json -4 address`. */
export function subnetsInUse(routes: string, addresses: string): readonly SubnetInUse[] {
  const fromRoutes = (parseList(routes) as { dst?: string; dev?: string; type?: string }[])
    .filter(({ dst, type }) => dst !== undefined && (type ?? 'unicast') === 'unicast')
    .map(({ dst = '', dev }) => ({ subnet: dst, owner: dev ?? 'a route' }));
  const fromAddresses = (
    parseList(addresses) as { ifname: string; addr_info?: { local?: string; prefixlen?: number }[] }[]
  ).flatMap(({ ifname, addr_info = [] }) =>
    addr_info.map(({ local, prefixlen }) => ({ subnet: `${local}/${prefixlen}`, owner: ifname })),
  );
  return [...fromAddresses, ...fromRoutes];
}

/** `ip -json` prints nothing for an empty list. */
function parseList(text: string): unknown[] {
  return text.trim() === '' ? [] : (JSON.parse(text) as unknown[]);
}

/** Idempotent. Throws NETWORK_CLASH. */
export async function ensureNetwork(ctx: Context, spec: ClusterSpec, bridge: string): Promise<void> {
  const { subnet, gateway, prefixLength } = machineNetworkOf(spec);
  if (!(await linkExists(bridge))) {
    await refuseNetworkConflict(ctx, spec, bridge);
    // Without spanning tree and multicast snooping, which would delay packets of VRRP and flannel.
    await runCommand(ctx, ['ip', 'link', 'add', bridge, 'type', 'bridge', 'stp_state', '0', 'forward_delay', '0']);
  }
  if (!(await hasFixedMac(bridge)))
    await runCommand(ctx, ['ip', 'link', 'set', bridge, 'address', await macFor(bridge, gateway)]);
  const address = `${gateway}/${prefixLength}`;
  await runCommand(ctx, ['ip', 'address', 'replace', address, 'broadcast', '+', 'dev', bridge]);
  await runCommand(ctx, ['ip', 'link', 'set', bridge, 'up']);
  if (isDualStack(spec))
    await runCommand(ctx, ['ip', '-6', 'address', 'replace', `${localAddress6(gateway)}/64`, 'dev', bridge, 'nodad']);
  await ensureNat(ctx, bridge, subnet, [spec.networking.podSubnet, spec.networking.serviceSubnet], peerNetworks(spec));
}

/** An unpinned bridge takes its ports' lowest MAC address, so a machine's restart leaves stale ARP entries. */
async function hasFixedMac(bridge: string): Promise<boolean> {
  return (await linkAttribute(bridge, 'addr_assign_type')) === NET_ADDR_SET;
}

/** Keeps the MAC address that running machines have cached. A bridge that has lost its last port has all zeros. */
async function macFor(bridge: string, gateway: string): Promise<string> {
  const current = await linkAttribute(bridge, 'address');
  if (/[^0:]/.test(current)) return current;
  return [2, 0, ...gateway.split('.')].map((byte) => Number(byte).toString(16).padStart(2, '0')).join(':');
}

async function linkAttribute(link: string, name: string): Promise<string> {
  return (await readTextOrUndefined(`/sys/class/net/${link}/${name}`))?.trim() ?? '';
}

/** True if ensureNetwork has nothing to do. */
export async function isNetworkReady(ctx: Context, spec: ClusterSpec, bridge: string): Promise<boolean> {
  if (!(await linkExists(bridge)) || !(await hasFixedMac(bridge))) return false;
  const { stdout } = await runCommand(ctx, ['ip', '-json', '-4', 'address', 'show', 'dev', bridge, 'up']);
  const { gateway } = machineNetworkOf(spec);
  return stdout.includes(`"local":"${gateway}"`) && (await hasNat(ctx, bridge, peerNetworks(spec)));
}

/** Idempotent. */
export async function removeNetwork(ctx: Context, bridge: string): Promise<void> {
  await removeNat(ctx, bridge);
  await removeLink(ctx, bridge);
}

/** Idempotent. */
export async function removeLink(ctx: Context, name: string): Promise<void> {
  if (!(await linkExists(name))) return;
  const { exitCode, stderr } = await runCommand(ctx, ['ip', 'link', 'delete', name], { allowFailure: true });
  // It may have disappeared with its machine's network namespace meanwhile.
  if (exitCode !== 0 && (await linkExists(name)))
    throw new QuorateError('MACHINE_FAILED', `could not delete interface ${name}: ${stderr.trim()}`);
}

/** Takes an interface down, so that nothing leaves through it. */
export async function setLinkDown(ctx: Context, name: string): Promise<void> {
  if (await linkExists(name)) await runCommand(ctx, ['ip', 'link', 'set', name, 'down'], { allowFailure: true });
}

function linkExists(name: string): Promise<boolean> {
  return exists(`/sys/class/net/${name}`);
}
