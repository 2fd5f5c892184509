// Who may connect to pods and ClusterIPs, and what on a node enforces that (docs/adr/0037-allowed-sources.md).
import type { ClusterSpec } from '../types.ts';

export type Family = 'ip' | 'ip6';

export const familyOf = (network: string): Family => (network.includes(':') ? 'ip6' : 'ip');

export interface SourceRule {
  readonly family: Family;
  readonly destinations: readonly string[];
  /** Addresses and networks. The tunnels of the cluster and its mesh are told by their interface. */
  readonly sources: readonly string[];
}

/** A rule for each address family that is not open to everybody. */
export function sourceRules({ networking, machines }: ClusterSpec): readonly SourceRule[] {
  const { allowedSources, podSubnet, podSubnetV6, serviceSubnet, serviceSubnetV6, cni } = networking;
  if (allowedSources === undefined) return [];
  const rule = (family: Family, pods?: string, services?: string): readonly SourceRule[] => {
    const allowed = allowedSources.filter((network) => familyOf(network) === family);
    if (!pods || !services || allowed.some((network) => network.endsWith('/0'))) return [];
    const own = machines.flatMap(({ address, address6 }) => (family === 'ip' ? address : (address6 ?? [])));
    // The user's own pod network may translate a NodePort before netfilter sees the packet.
    const destinations = cni === 'none' ? [services] : [pods, services];
    return [{ family, destinations, sources: [...new Set([pods, ...own.sort(), ...[...allowed].sort()])] }];
  };
  return [...rule('ip', podSubnet, serviceSubnet), ...rule('ip6', podSubnetV6, serviceSubnetV6)];
}

/** Keys of Cilium that bypass a tc filter, or make it drop wanted packets, with the values that do neither. */
const FILTER_NEEDS: Readonly<Record<string, readonly string[]>> = {
  'enable-tcx': ['false'],
  'bpf-filter-priority': [],
  'datapath-mode': ['veth'],
  'bpf-lb-acceleration': ['disabled'],
  'node-port-acceleration': ['disabled'],
  'bpf-lb-mode': ['snat'],
  'bpf-lb-mode-annotation': ['false'],
  'enable-ipv4-masquerade': ['true'],
  'enable-ipv6-masquerade': ['true'],
  'enable-ip-masq-agent': ['false'],
};

export function keysAgainstFilter(extraConfig: Readonly<Record<string, unknown>> = {}): readonly string[] {
  return Object.keys(FILTER_NEEDS).filter(
    (key) => key in extraConfig && !FILTER_NEEDS[key]?.includes(String(extraConfig[key])),
  );
}

/** Without kube-proxy, Cilium delivers packets to pods before netfilter sees them. Undefined: everybody may connect. */
export function sourceEnforcerOf(spec: ClusterSpec): 'nftables' | 'tc' | undefined {
  const { cilium } = spec.networking;
  if (sourceRules(spec).length === 0) return undefined;
  if (!cilium?.kubeProxyReplacement) return 'nftables';
  return keysAgainstFilter(cilium.extraConfig).length === 0 ? 'tc' : undefined;
}
