// Finds the previous pod network while the nodes migrate to the one in cluster.yaml.

import { memoizeByObject } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import { CNI_DAEMON_SETS } from '../../node/addons/cni.ts';
import { DEFAULTS } from '../../spec/defaults.ts';
import { SECOND_VXLAN_PORT } from '../../spec/network/ports.ts';
import type { CiliumSettings, ClusterSpec, ManagedPodNetwork } from '../../spec/types.ts';
import { addonKey } from '../kube/addons.ts';
import type { Observation } from '../observed.ts';
import type { ObservedKube } from '../observed-kube.ts';

/** The spec with `networking.former` as the API shows it. Unchanged while the API is unreachable. */
export function withPreviousNetwork(spec: ClusterSpec, { kube }: Pick<Observation, 'kube'>): ClusterSpec {
  return isPresent(kube) ? inCluster(kube)(spec) : spec;
}

/** Cluster views are cached per spec object, so the same input must return the same object. */
const inCluster = memoizeByObject((kube: ObservedKube) => memoizeByObject((spec: ClusterSpec) => find(spec, kube)));

const OTHER: Readonly<Record<ManagedPodNetwork, ManagedPodNetwork>> = { flannel: 'cilium', cilium: 'flannel' };

function find(spec: ClusterSpec, kube: ObservedKube): ClusterSpec {
  const { former: known, cilium: planned, ...networking } = spec.networking;
  if (networking.cni === 'none') return spec;
  const other = OTHER[networking.cni];
  const former = kube.addons[addonKey(CNI_DAEMON_SETS[other])] === undefined ? undefined : other;
  const hasCilium = networking.cni === 'cilium' || former === 'cilium';
  const cilium = hasCilium ? onItsPort(planned ?? DEFAULTS.cilium, kube, former) : undefined;
  if (former === known && cilium?.tunnelPort === planned?.tunnelPort && hasCilium === (planned !== undefined))
    return spec;
  return {
    ...spec,
    networking: {
      ...networking,
      ...(former === undefined ? {} : { former }),
      ...(cilium === undefined ? {} : { cilium }),
    },
  };
}

/** Agents on different ports cannot reach each other, so a cluster keeps its original tunnel port. */
function onItsPort(
  { tunnelPort: _planned, ...settings }: CiliumSettings,
  { record }: ObservedKube,
  former: ManagedPodNetwork | undefined,
): CiliumSettings {
  const hadFlannel = former !== undefined || (record !== undefined && (record.cni ?? 'flannel') === 'flannel');
  const tunnelPort = record?.cni === 'cilium' ? record.cilium?.tunnelPort : hadFlannel ? SECOND_VXLAN_PORT : undefined;
  return { ...settings, ...(tunnelPort === undefined ? {} : { tunnelPort }) };
}

/** The spec after the last node has migrated. */
export const withoutPreviousNetwork = memoizeByObject((spec: ClusterSpec): ClusterSpec => {
  const { former, cilium, ...networking } = spec.networking;
  if (former === undefined) return spec;
  return { ...spec, networking: { ...networking, ...(former === 'cilium' || !cilium ? {} : { cilium }) } };
});
