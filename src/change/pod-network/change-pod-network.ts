import type { Observed } from '../../cluster/observed.ts';
import { findByName } from '../../core/per-object.ts';
import { CILIUM_NODE_LABEL } from '../../node/addons/cilium/beside-flannel.ts';
import { CILIUM_CONFLIST_PATH, HOLD_CONFLIST_PATH } from '../../node/paths.ts';
import { controlPlanes, type ManagedPodNetwork, machinesOf } from '../../spec/types.ts';
import { changeStep } from '../lifecycle/change.ts';
import { type Phase, SERIAL_LANE } from '../plan/step.ts';
import { networkChange } from './change-network.ts';
import { removeFormerNetwork } from './former-network.ts';

/**
 * Migrates nodes to the pod network of cluster.yaml, then removes the old network. All pods can reach each other
 * throughout (node/addons/cilium/beside-flannel.ts). Machines that leave the cluster are gone by now.
 */
export const changePodNetwork: Phase = {
  id: 'change-pod-network',
  title: 'Change the pod network, one node at a time',
  needs: 'api',
  needsRunningCluster: true,
  plan: (spec, observed) => {
    const { cni, former } = spec.networking;
    if (cni === 'none') return [];
    const nodes = [...machinesOf(spec, 'worker'), ...controlPlanes(spec)];
    const changes = nodes.flatMap((machine) =>
      former === undefined || !observed.machines[machine.name]?.facts || hasNetwork(observed, machine.name, cni)
        ? []
        : changeStep(spec, observed, machine, networkChange(machine, former, cni), SERIAL_LANE),
    );
    // Unreachable nodes still run the old network.
    const isLast = nodes.every(({ name }) => observed.machines[name]?.facts !== undefined);
    return [...changes, ...(isLast ? removeFormerNetwork(spec, observed) : [])];
  },
};

/** False for a node that an interrupted run left half migrated. */
function hasNetwork({ machines, kube }: Observed, name: string, network: ManagedPodNetwork): boolean {
  const files = machines[name]?.facts?.files ?? {};
  const labels = findByName(kube?.nodes, name)?.labels ?? {};
  const marks = [
    files[CILIUM_CONFLIST_PATH] !== undefined,
    ...Object.entries(CILIUM_NODE_LABEL).map(([key, value]) => labels[key] === value),
  ];
  return files[HOLD_CONFLIST_PATH] === undefined && marks.every((mark) => mark === (network === 'cilium'));
}
