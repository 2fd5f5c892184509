// What quorate installs for each pod network. A new CNI gets an entry here, and a component for its files on nodes in
// catalogue.ts.
import {
  CILIUM_AGENT_METRICS_PORT,
  CILIUM_AGENT_PROBE_PORT,
  CILIUM_HEALTH_PORT,
  CILIUM_OPERATOR_METRICS_PORT,
  CILIUM_OPERATOR_PROBE_PORT,
  FLANNEL_PROBE_PORT,
  HUBBLE_METRICS_PORT,
  vxlanPortOf,
} from '../../spec/network/ports.ts';
import {
  type ClusterSpec,
  isNode,
  type MachineSpec,
  type ManagedPodNetwork,
  type Networking,
} from '../../spec/types.ts';
import type { KubeObject } from '../object.ts';
import { CILIUM_CONFLIST_PATH, CONFLIST_PATH } from '../paths.ts';
import { ciliumObjects } from './cilium/index.ts';
import { flannelObjects } from './flannel/flannel.ts';
import { unmanagedNodeFlannelObjects } from './flannel/manual-nodes.ts';
import { flannelStandbyObjects } from './flannel/standby.ts';

interface PodSelector {
  readonly namespace: string;
  readonly labelSelector: string;
}

interface PodNetwork {
  readonly objects: (spec: ClusterSpec) => readonly KubeObject[];
  /** More objects for nodes that joined by hand, by their names. */
  readonly manualNodeObjects: (spec: ClusterSpec, nodes: readonly string[]) => readonly KubeObject[];
  /** UDP ports of its tunnels: only machines of the cluster may use them. */
  readonly tunnelPorts: (spec: ClusterSpec) => readonly number[];
  /** TCP ports of its own for machines of the cluster and their pods. */
  readonly internalPorts?: (spec: ClusterSpec) => readonly number[];
  /** TCP ports on which it listens only on loopback. */
  readonly loopbackPorts?: readonly number[];
  readonly kernelModules: readonly string[];
  /** The node's CNI agent process, and the CNI configuration that it writes once it is ready. */
  readonly agent?: { readonly process: string; readonly conflist: string; readonly pods: PodSelector };
}

const POD_NETWORKS: Readonly<Record<Networking['cni'], PodNetwork>> = {
  flannel: {
    objects: (spec) => [...flannelObjects(spec), ...flannelStandbyObjects(spec)],
    manualNodeObjects: unmanagedNodeFlannelObjects,
    tunnelPorts: ({ networking }) => [vxlanPortOf(networking)],
    loopbackPorts: [FLANNEL_PROBE_PORT],
    kernelModules: ['vxlan'],
    agent: {
      process: 'flanneld',
      conflist: CONFLIST_PATH,
      pods: { namespace: 'kube-flannel', labelSelector: 'app=flannel' },
    },
  },
  cilium: {
    objects: ciliumObjects,
    // Its DaemonSet installs everything that a node needs.
    manualNodeObjects: () => [],
    tunnelPorts: ({ networking }) => [networking.cilium?.tunnelPort ?? vxlanPortOf(networking)],
    internalPorts: ({ monitoring }) => [
      CILIUM_HEALTH_PORT,
      ...(monitoring.enabled ? [CILIUM_AGENT_METRICS_PORT, CILIUM_OPERATOR_METRICS_PORT, HUBBLE_METRICS_PORT] : []),
    ],
    loopbackPorts: [CILIUM_AGENT_PROBE_PORT, CILIUM_OPERATOR_PROBE_PORT],
    kernelModules: ['vxlan'],
    agent: {
      process: 'cilium-agent',
      conflist: CILIUM_CONFLIST_PATH,
      pods: { namespace: 'kube-system', labelSelector: 'k8s-app=cilium' },
    },
  },
  // The user's CNI installs everything itself. Many CNIs put pods on a bridge, and so need br_netfilter.
  none: { objects: () => [], manualNodeObjects: () => [], tunnelPorts: () => [], kernelModules: ['br_netfilter'] },
};

export const POD_NETWORK_MODULES: readonly string[] = Object.values(POD_NETWORKS).flatMap((one) => one.kernelModules);

export function podNetworkObjects(network: ManagedPodNetwork, spec: ClusterSpec): readonly KubeObject[] {
  return POD_NETWORKS[network].objects(spec);
}

/** Both networks while nodes change from one to the other. */
export function podNetworkOf({ networking: { cni, former } }: ClusterSpec): PodNetwork {
  return former === undefined ? POD_NETWORKS[cni] : bothOf(POD_NETWORKS[former], POD_NETWORKS[cni]);
}

function bothOf(a: PodNetwork, b: PodNetwork): PodNetwork {
  return {
    objects: (spec) => [...a.objects(spec), ...b.objects(spec)],
    manualNodeObjects: (spec, nodes) => [...a.manualNodeObjects(spec, nodes), ...b.manualNodeObjects(spec, nodes)],
    tunnelPorts: (spec) => [...a.tunnelPorts(spec), ...b.tunnelPorts(spec)],
    internalPorts: (spec) => [a, b].flatMap(({ internalPorts }) => internalPorts?.(spec) ?? []),
    loopbackPorts: [a, b].flatMap(({ loopbackPorts = [] }) => loopbackPorts),
    kernelModules: [...new Set([...a.kernelModules, ...b.kernelModules])],
    ...(b.agent === undefined ? {} : { agent: b.agent }),
  };
}

/** The DaemonSet of each network. While it exists, some nodes may have that network. */
export const CNI_DAEMON_SETS: Readonly<Record<ManagedPodNetwork, Pick<KubeObject, 'kind' | 'metadata'>>> = {
  flannel: { kind: 'DaemonSet', metadata: { name: 'kube-flannel-ds', namespace: 'kube-flannel' } },
  cilium: { kind: 'DaemonSet', metadata: { name: 'cilium', namespace: 'kube-system' } },
};

/** Machines with flannel's files. */
export const FLANNEL_NODES = {
  name: 'control planes and workers, with cni flannel',
  has: ({ networking: { cni, former } }: ClusterSpec, machine: MachineSpec): boolean =>
    (cni === 'flannel' || former === 'flannel') && isNode(machine),
};
