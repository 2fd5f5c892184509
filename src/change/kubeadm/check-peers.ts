// Tries a new machine against its peers: their network, their firewalls and their cgroup driver.
import type { Observed } from '../../cluster/observe/observed.ts';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/host-port.ts';
import { scaled } from '../../core/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts.ts';
import { apiPortOf, flagOf } from '../../node/layout.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../spec/cidr.ts';
import { ETCD_CLIENT_PORT, ETCD_PEER_PORT, KUBELET_PORT } from '../../spec/ports.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import { isOlder } from '../../spec/versions.ts';
import type { Obstacle } from './comparison.ts';
import type { KubeadmConfig } from './config.ts';
import { isMember, type Model } from './machines.ts';

function contains(cidr: string, address: string): boolean {
  const [network, number] = [parseCidr(cidr), parseIPv4(address)];
  return network !== undefined && number !== undefined && cidrContains(network, number);
}

/** `address` defaults to the SSH host, which may be in a management network. Pure. */
export function networkObstacles(spec: ClusterSpec, observed: Observed, { name, address }: MachineSpec): Obstacle[] {
  const used = spec.machines.flatMap((peer) => {
    const networks = isMember(observed, peer.name) ? (observed.machines[peer.name]?.facts?.networks ?? []) : [];
    return networks.flatMap(({ cidr }) => (contains(cidr, peer.address) ? cidr : []));
  });
  const isUsed = (one: string) => used.some((cidr) => contains(cidr, one));
  const better = isUsed(address) ? undefined : observed.machines[name]?.facts?.addresses.find(isUsed);
  if (better === undefined) return [];
  const text = `${name} would join at ${address}, but the other nodes use ${used.find((cidr) => contains(cidr, better))}`;
  return [{ text, hint: `write in cluster.yaml, for ${name}: address: ${better}` }];
}

/** A closed port answers with a reset. A firewall drops the packet, or calls the host unreachable. */
const REACH_SCRIPT = `seconds=$1; shift
for target; do (
  said=$(timeout "$seconds" openssl s_client -connect "$target" < /dev/null 2>&1) && exit
  code=$?
  case $code:$said in
    *CONNECTED*) ;;
    124:* | *'No route'* | *nreachable*) echo "blocked $target" ;;
    *refused*) echo "closed $target" ;;
  esac
) & done; wait`;

/** By target. A target that accepts connections is left out. */
export async function reach(
  ctx: Context,
  from: Machine,
  targets: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const { stdout } = await from.exec(ctx, ['sh', '-c', REACH_SCRIPT, 'reach', String(scaled(5)), ...targets]);
  return new Map([...stdout.matchAll(/^(\w+) (\S+)$/gm)].map(([, state = '', target = '']) => [target, state]));
}

/** Both ways between the new machine and each control plane. */
export async function firewallObstacles(
  ctx: Context,
  fleet: Fleet,
  observed: Observed,
  machine: MachineSpec,
  { facts: { layout } }: Model,
): Promise<Obstacle[]> {
  const isPlane = machine.role === 'control-plane';
  const ports = [apiPortOf(layout), ...(isPlane && layout.member ? [ETCD_CLIENT_PORT, ETCD_PEER_PORT] : [])];
  const peers = controlPlanes(fleet.spec).filter(
    ({ name }) => isMember(observed, name) && observed.machines[name]?.facts?.running.includes('kube-apiserver'),
  );
  const check = async (from: MachineSpec, to: MachineSpec, wanted: readonly number[]): Promise<Obstacle[]> => {
    const found = await reach(
      ctx,
      fleet.machine(from.name),
      wanted.map((port) => hostPort(to.address, port)),
    );
    const blocked = wanted.filter((port) => found.get(hostPort(to.address, port)) === 'blocked').join(', ');
    if (blocked === '') return [];
    const hint = `allow TCP port ${blocked} from ${from.address} to ${to.address} in the firewalls`;
    return [{ text: `${machine.name} cannot join: ${from.name} does not reach ${to.name} on port ${blocked}`, hint }];
  };
  const checks = peers.flatMap((peer) => [
    check(machine, peer, ports),
    check(peer, machine, [KUBELET_PORT, ...(isPlane ? ports : [])]),
  ]);
  return (await Promise.all(checks)).flat();
}

const RUNTIME_SCRIPT =
  'command -v containerd > /dev/null || exit 0; containerd --version; containerd config dump 2> /dev/null || true';

/** A runtime that the host has already stays as it is, so it must suit the kubelet. */
export async function runtimeObstacles(
  ctx: Context,
  host: Machine,
  model: MachineFacts,
  config: KubeadmConfig,
): Promise<Obstacle[]> {
  if (model.layout.runtime?.name !== 'containerd') return [];
  const { stdout } = await host.exec(ctx, ['sh', '-c', RUNTIME_SCRIPT]);
  const driver = flagOf(model.layout.components.kubelet, 'cgroup-driver') ?? config.kubelet.cgroupDriver ?? 'cgroupfs';
  return containerdObstacles(host.name, stdout, String(driver), config.cluster.kubernetesVersion);
}

/** `dump`: containerd's version and settings. Pure. */
export function containerdObstacles(name: string, dump: string, wanted: string, kubernetes: string): Obstacle[] {
  const [, major] = /^containerd \S+ v?(\d+)\./.exec(dump) ?? [];
  const obstacle = (text: string, edit: string) => [
    {
      text: `${name} cannot join: ${text}`,
      hint: `on ${name}: ${edit} in /etc/containerd/config.toml; then: systemctl restart containerd`,
    },
  ];
  if (/^disabled_plugins = .*cri["']/m.test(dump))
    return obstacle('its containerd has CRI disabled', 'remove cri from disabled_plugins');
  // Since v1.31 the kubelet takes the driver from containerd 2.
  if (major === undefined || !dump.includes('[plugins') || (Number(major) > 1 && !isOlder(kubernetes, 'v1.31.0')))
    return [];
  const own = /^\s*SystemdCgroup = true/m.test(dump) ? 'systemd' : 'cgroupfs';
  if (own === wanted) return [];
  const text = `its containerd has the cgroup driver ${own} and the kubelet ${wanted}, so pods would keep restarting`;
  return obstacle(text, `set SystemdCgroup = ${wanted === 'systemd'}`);
}
