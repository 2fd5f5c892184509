// Which pod network changes a running cluster cannot make, and why.

import { manuallyJoinedNodes } from '../../../cluster/nodes/joined-by-hand.ts';
import { lacksNetwork } from '../../../cluster/nodes/without-network.ts';
import type { Observed } from '../../../cluster/observed.ts';
import type { ClusterRecord } from '../../../node/cluster-record.ts';
import { isDualStack } from '../../../spec/network/dual-stack.ts';
import { SECOND_VXLAN_PORT, vxlanPortOf } from '../../../spec/network/ports.ts';
import type { ClusterSpec, Networking } from '../../../spec/types.ts';
import { MAX_CLUSTERS, MAX_CLUSTERS_KEY } from '../../../spec/upstream/cilium.ts';
import type { FieldChange } from './field-change.ts';

const FIELD = 'spec.networking';

export function networkChanges(spec: ClusterSpec, observed: Observed): FieldChange[] {
  return [...cniChanges(spec, observed), ...portChange(spec.networking, observed.kube?.record)];
}

function portChange(networking: Networking, record: ClusterRecord | undefined): FieldChange[] {
  if (record === undefined || record.cni === 'none') return [];
  const was = String(vxlanPortOf(record));
  const is = String(vxlanPortOf(networking));
  const why = "nodes on different ports could not reach each other's pods; build a new cluster, and move the workloads";
  return was === is ? [] : [{ field: `${FIELD}.vxlanPort`, was, is, why }];
}

/** The only migration is from flannel to Cilium. It can be reversed until the last node has migrated. */
function cniChanges(spec: ClusterSpec, observed: Observed): FieldChange[] {
  const { kube } = observed;
  if (kube?.record === undefined) return [];
  const { cni: was = 'flannel' } = kube.record;
  const { cni: is, cilium } = spec.networking;
  if (cilium?.mesh && (was === 'flannel' || kube.record.cilium?.tunnelPort !== undefined)) {
    const why = `after flannel, tunnels use UDP port ${SECOND_VXLAN_PORT}, and a mesh uses ${vxlanPortOf(spec.networking)}; build a new cluster with Cilium`;
    return [{ field: `${FIELD}.cilium.mesh`, was: 'none', is: 'a mesh', why }];
  }
  if (was === is) return settingChanges(spec.networking, kube.record);
  if (was === 'none' && kube.nodes.every(lacksNetwork)) return [];
  if (was !== 'flannel' || is !== 'cilium' || isDualStack(spec)) {
    const why =
      was === 'cilium' && is === 'flannel'
        ? 'every node has migrated to Cilium, and flannel would enforce no NetworkPolicy; build a new cluster, and move the workloads'
        : 'every pod has an address and routes of the old network; build a new cluster, and move the workloads';
    return [{ field: `${FIELD}.cni`, was, is, why }];
  }
  const manualNodes = manuallyJoinedNodes(spec, observed).map(({ name }) => name);
  return [
    ...(manualNodes.length === 0
      ? []
      : [
          {
            field: `${FIELD}.cni`,
            was,
            is,
            why: `quorate cannot change machines that were joined manually; remove them from the cluster first: ${manualNodes.join(', ')}`,
          },
        ]),
    ...(cilium?.routing === 'native'
      ? [
          {
            field: `${FIELD}.cilium.routing`,
            was: 'tunnel',
            is: 'native',
            why: 'a cluster that migrates from flannel must use tunnel routing',
          },
        ]
      : []),
    ...(cilium?.kubeProxyReplacement
      ? [
          {
            field: `${FIELD}.cilium.kubeProxyReplacement`,
            was: 'false',
            is: 'true',
            why: 'kube-proxy is needed while any node runs flannel, and cannot be removed later',
          },
        ]
      : []),
  ];
}

/** Settings that all agents must share. */
function settingChanges({ cilium }: Networking, { cilium: built }: ClusterRecord): FieldChange[] {
  if (cilium === undefined || built === undefined) return [];
  const [usual] = MAX_CLUSTERS;
  const settings: readonly FieldChange[] = [
    {
      field: `${FIELD}.cilium.routing`,
      was: built.routing,
      is: cilium.routing,
      why: 'during the change, pods on different nodes could not reach each other',
    },
    {
      field: `${FIELD}.cilium.kubeProxyReplacement`,
      was: String(built.kubeProxyReplacement),
      is: String(cilium.kubeProxyReplacement),
      why: 'during the change, Services would fail on some nodes',
    },
    {
      field: `${FIELD}.cilium.extraConfig.${MAX_CLUSTERS_KEY}`,
      was: built.maxConnectedClusters ?? usual,
      is: cilium.extraConfig?.[MAX_CLUSTERS_KEY] ?? usual,
      why: 'Cilium could break connections and enforce the wrong network policies',
    },
  ];
  const identity = (['clusterName', 'clusterID'] as const).map((key) => ({
    field: `${FIELD}.cilium.${key}`,
    was: String(built[key] ?? 'none'),
    is: String(cilium[key] ?? 'none'),
    why: 'peers would reject the identities of running pods; run quorate up without mesh, restart all workloads, then add mesh',
  }));
  return [...settings, ...(cilium.mesh ? identity : [])].filter(({ was, is }) => was !== is);
}
