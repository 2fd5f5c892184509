import { removableMachines } from '../../cluster/nodes/leaving.ts';
import type { Observed } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { withLeavingMachines } from '../../machines/fleet.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { retireSteps } from '../lifecycle/retire.ts';
import { ownBackend } from '../own/backend.ts';
import type { Phase } from '../plan/step.ts';

/**
 * Removes machines that are gone from cluster.yaml, one at a time, after their replacements have joined. Dead machines
 * go first, because that only helps quorum; the etcd leader goes last.
 */
export const removeMachines: Phase = {
  id: 'remove-machines',
  title: 'Remove machines',
  needs: 'cluster',
  needsRunningCluster: true,
  plan: (spec, observed) =>
    inOrder(spec, observed).flatMap((machine, _index, leaving) =>
      retireSteps(withLeavingMachines(spec, observed.leaving), observed, ownBackend, {
        machine,
        why: 'no longer in cluster.yaml',
        leaving,
      }),
    ),
};

function inOrder(spec: ClusterSpec, observed: Observed): readonly MachineSpec[] {
  const sorted = clusterView(spec, observed).leaderLast(removableMachines(observed));
  const answers = ({ name }: MachineSpec) => observed.machines[name]?.facts !== undefined;
  return [...sorted.filter((machine) => !answers(machine)), ...sorted.filter(answers)];
}
