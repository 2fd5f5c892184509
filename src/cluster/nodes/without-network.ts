// Nodes of clusters whose owner installs the pod network (networking.cni: none).

import type { ClusterSpec } from '../../spec/types.ts';
import type { ObservedNode } from '../observed-kube.ts';

/** The kubelet's reason while a machine has no CNI configuration (containerd, NetworkReady). */
const NO_NETWORK = 'NetworkPluginNotReady';

export function lacksNetwork({ ready, reason }: ObservedNode): boolean {
  return !ready && reason?.includes(NO_NETWORK) === true;
}

/** True if the node is NotReady only because the user has not installed a pod network yet. */
export function awaitsNetwork({ networking }: ClusterSpec, node: ObservedNode): boolean {
  return networking.cni === 'none' && lacksNetwork(node);
}

/** Names of the nodes that are waiting for the owner's pod network. */
export function nodesWithoutNetwork(spec: ClusterSpec, nodes: readonly ObservedNode[] = []): readonly string[] {
  return nodes.filter((node) => awaitsNetwork(spec, node)).map(({ name }) => name);
}
