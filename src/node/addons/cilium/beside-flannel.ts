// How Cilium coexists with flannel while nodes migrate. Both assign pod addresses from the node's podCIDR. Cilium
// agents run only on migrated nodes; traffic between migrated and other nodes uses flannel's routes.
import type { CiliumSettings, ClusterSpec } from '../../../spec/types.ts';

/** On nodes whose pods get their network from Cilium. */
export const CILIUM_NODE_LABEL = { 'quorate/pod-network': 'cilium' } as const;

/** flannel's routes have metric 0, so Cilium's routes take over once flannel's are deleted. */
const ROUTE_METRIC = 100;

/** Permanent settings of a cluster that migrated from flannel. */
export function tunnelSettings({ tunnelPort }: CiliumSettings): Record<string, string> {
  return tunnelPort === undefined ? {} : { 'tunnel-port': String(tunnelPort), 'route-metric': String(ROUTE_METRIC) };
}

/** Temporary settings, until the last node has migrated. */
export function migrationSettings({ networking }: ClusterSpec): Record<string, string> {
  if (networking.former === undefined) return {};
  return {
    // Agents cannot identify pods on flannel nodes, so policies would block their traffic.
    'enable-policy': 'never',
    'enable-host-legacy-routing': 'true',
    // Exclude flannel's devices: an agent recompiles all BPF programs when one of its devices disappears.
    devices: '!flannel.1 !veth+',
    // Detects the remaining devices. Otherwise Cilium would have no device.
    'force-device-detection': 'true',
  };
}

/** Part of the agents' pod specification. */
export function migrationPlacement({ networking }: ClusterSpec): { readonly nodeSelector?: object } {
  return networking.former === undefined ? {} : { nodeSelector: { 'kubernetes.io/os': 'linux', ...CILIUM_NODE_LABEL } };
}
