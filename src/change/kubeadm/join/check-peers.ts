// Tries a new machine against its peers: their network and their cgroup driver.

import type { Observed } from '../../../cluster/observed.ts';
import { isMember } from '../../../cluster/view/kubeadm-joins.ts';
import type { Context } from '../../../core/context.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { flagOf } from '../../../node/facts/layout.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../../spec/network/cidr.ts';
import type { ClusterSpec, MachineSpec } from '../../../spec/types.ts';
import { isOlder } from '../../../spec/versions/versions.ts';
import type { Obstacle } from '../comparison.ts';
import type { KubeadmConfig } from '../config.ts';
import describeRuntimeScript from './describe-runtime.sh';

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

/** A runtime that the host has already stays as it is, so it must suit the kubelet. */
export async function runtimeObstacles(
  ctx: Context,
  host: Machine,
  model: MachineFacts,
  config: KubeadmConfig,
): Promise<Obstacle[]> {
  if (model.layout.runtime?.name !== 'containerd') return [];
  const { stdout } = await runScript(ctx, host, describeRuntimeScript);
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
