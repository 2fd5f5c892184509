import type { Observed } from '../../cluster/observe/observed.ts';
import { findByName } from '../../core/per-object.ts';
import { CILIUM_NODE_LABEL } from '../../node/addons/cilium/beside-flannel.ts';
import { CILIUM_CONFLIST_PATH, HOLD_CONFLIST_PATH } from '../../node/paths.ts';
import { controlPlanes, type MachineSpec, type ManagedPodNetwork, machinesOf } from '../../spec/types.ts';
import { changeNetwork } from '../machine/change-network.ts';
import { explainDrain } from '../machine/moving-pods.ts';
import { type Phase, SERIAL_LANE, type Step } from '../step.ts';
import { removeFormerNetwork } from '../steps/former-network.ts';

/**
 * Migrates nodes to the pod network of cluster.yaml, then removes the old network. All pods can reach each other
 * throughout (node/addons/cilium/beside-flannel.ts). Machines that leave the cluster are gone by now.
 */
export const changePodNetwork: Phase = {
  id: 'change-pod-network',
  title: 'Change the pod network, one node at a time',
  needs: ['kube'],
  needsRunningCluster: true,
  plan: (spec, observed) => {
    const { cni, former } = spec.networking;
    if (cni === 'none') return [];
    const nodes = [...machinesOf(spec, 'worker'), ...controlPlanes(spec)];
    const changes =
      former === undefined ? [] : nodes.flatMap((machine) => changeSteps(observed, machine, { from: former, to: cni }));
    // Unreachable nodes still run the old network.
    const isLast = nodes.every(({ name }) => observed.machines[name]?.facts !== undefined);
    return [...changes, ...(isLast ? removeFormerNetwork(spec, observed) : [])];
  },
};

function changeSteps(
  observed: Observed,
  machine: MachineSpec,
  change: { readonly from: ManagedPodNetwork; readonly to: ManagedPodNetwork },
): Step[] {
  const { name } = machine;
  if (observed.machines[name]?.facts === undefined || hasNetwork(observed, name, change.to)) return [];
  return [
    {
      id: `${name}/pod-network`,
      lane: SERIAL_LANE,
      machine: name,
      title: `migrate its pod network from ${change.from} to ${change.to}`,
      why: 'cluster.yaml has another pod network',
      replacesPods: true,
      explain: async (ctx, tools) => explainDrain(ctx, tools, name),
      run: (ctx, tools) => changeNetwork(ctx, tools, machine, change),
    },
  ];
}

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
