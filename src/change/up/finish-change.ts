import { removableMachines } from '../../cluster/nodes/leaving.ts';
import { patchNode } from '../../cluster/nodes/nodes.ts';
import type { Observed } from '../../cluster/observed.ts';
import { findByName } from '../../core/per-object.ts';
import { count } from '../../core/terminal/format.ts';
import { CATALOGUE } from '../../node/catalogue.ts';
import { filesOf } from '../../node/component.ts';
import { isSameTaint, nodeLabels, nodeTaints, unwantedLabelsAndTaints } from '../../node/kubelet/node-labels.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { endedOperatorPodSteps } from '../addons/cilium/operator.ts';
import { retireObjectSteps } from '../addons/cluster-objects.ts';
import { plainSnapshotSteps } from '../backups/plain-snapshots.ts';
import { lacksWrittenCopy } from '../files/managed-files.ts';
import { fileGroupInput } from '../files/node-groups.ts';
import { writeCopies } from '../files/written.ts';
import { balancerSteps } from '../load-balancers/load-balancers.ts';
import { nodeBalancerSteps } from '../load-balancers/node-balancers.ts';
import { type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import { recordSteps } from '../records/cluster-record.ts';
import { unpinSteps } from '../software/images.ts';
import { networkSteps } from '../software/software.ts';

/** Final cleanup: removes traces of machines that have left, and labels and taints dropped from cluster.yaml. */
export const finishChange: Phase = {
  id: 'finish-change',
  title: 'Finish the change',
  needsRunningCluster: true,
  needs: 'api',
  plan: (spec, observed) => {
    const before = observed.kube?.record;
    return [
      ...spec.machines.flatMap((machine) => closeSteps(spec, observed, machine)),
      ...spec.machines.flatMap((machine) => copySteps(spec, observed, machine)),
      ...spec.machines.filter(isNode).flatMap((machine) => unmarkSteps(observed, machine)),
      ...spec.machines.flatMap((machine) => {
        const facts = observed.machines[machine.name]?.facts;
        return facts === undefined ? [] : unpinSteps(spec, machine, facts);
      }),
      ...plainSnapshotSteps(spec, observed),
      ...retireObjectSteps(spec, observed),
      ...endedOperatorPodSteps(observed),
      ...recordSteps(spec, observed, before),
    ];
  },
};

/** Removes the machines that have left from firewalls and load balancers. */
function closeSteps(spec: ClusterSpec, seen: Observed, machine: MachineSpec): Step[] {
  const gone = removableMachines(seen);
  const observed = { ...seen, leaving: seen.leaving.filter((other) => !gone.includes(other)) };
  const input = gone.length === 0 ? undefined : fileGroupInput(spec, observed, machine);
  if (input === undefined || seen.machines[machine.name]?.facts === undefined) return [];
  return [
    ...networkSteps(input),
    ...nodeBalancerSteps(spec, observed, [machine]),
    ...balancerSteps(spec, observed, machine, SERIAL_LANE),
  ];
}

/**
 * Updates the copies of managed files: older quorate versions kept none, and a killed run may have left stale copies.
 */
function copySteps(spec: ClusterSpec, observed: Observed, machine: MachineSpec): Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined || observed.machines[machine.name]?.facts === undefined) return [];
  const files = CATALOGUE.flatMap((component) => filesOf(component, input)).filter((file) =>
    lacksWrittenCopy(input.facts, file),
  );
  if (files.length === 0) return [];
  return [
    {
      id: `${machine.name}/copies`,
      lane: machine.name,
      machine: machine.name,
      title: `save a copy of its configuration (${count(files.length, 'file')})`,
      why: 'to detect manual changes',
      isImplied: 'follow-up',
      run: (ctx, { fleet }) => writeCopies(ctx, fleet.machine(machine.name), files),
    },
  ];
}

/** Labels and taints that quorate set and that are gone from cluster.yaml. */
function unmarkSteps(observed: Observed, machine: MachineSpec): Step[] {
  const old = findByName(observed.kube?.record?.machines, machine.name);
  const node = findByName(observed.kube?.nodes, machine.name);
  if (old === undefined || node === undefined) return [];
  // The form-cluster phase has already removed these marks.
  const gone = unwantedLabelsAndTaints(machine);
  const [keptLabels, keptTaints] = [
    [...Object.keys(nodeLabels(machine)), ...gone.labels],
    [...nodeTaints(machine), ...gone.taints],
  ];
  const labels = Object.keys(nodeLabels(old)).filter((key) => !keptLabels.includes(key) && key in node.labels);
  const taints = nodeTaints(old).filter(
    (taint) => !keptTaints.some((one) => isSameTaint(one, taint)) && node.taints.some((one) => isSameTaint(one, taint)),
  );
  if (labels.length + taints.length === 0) return [];
  const what = [...labels, ...taints.map(({ key, effect }) => `${key}:${effect}`)].join(', ');
  return [
    {
      id: `${machine.name}/unmark`,
      lane: machine.name,
      machine: machine.name,
      title: `remove from the node: ${what}`,
      why: 'no longer in cluster.yaml',
      run: async (ctx, tools) =>
        patchNode(await tools.kube(ctx), machine.name, {
          labels: Object.fromEntries(labels.map((key) => [key, null])),
          withoutTaints: taints,
        }),
    },
  ];
}
