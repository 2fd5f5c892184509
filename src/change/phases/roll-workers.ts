import { CORDON_MARK, uncordonNode } from '../../cluster/kube/cordon.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { findByName } from '../../core/per-object.ts';
import { HOLD_CONFLIST_PATH } from '../../node/paths.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../../spec/types.ts';
import { fileGroupInput } from '../files/node-groups.ts';
import { machineChange } from '../machine/machine-change.ts';
import { rollStep } from '../machine/roll-machine.ts';
import { inWorkerLanes } from '../machine/worker-lanes.ts';
import type { Phase, Step } from '../step.ts';
import { hasJoined } from '../steps/join-worker.ts';

/**
 * Drains, changes and uncordons workers, some at a time. After the control plane, because no kubelet may be newer
 * than an API server.
 */
export const rollWorkers: Phase = {
  id: 'roll-workers',
  title: 'Change the workers in batches',
  needs: ['kube'],
  needsRunningCluster: true,
  plan: (spec, observed) =>
    inWorkerLanes(spec, machinesOf(spec, 'worker'), (machine, lane) => stepsOf(spec, observed, machine, lane)),
};

function stepsOf(spec: ClusterSpec, observed: Observed, machine: MachineSpec, lane: string): Step[] {
  const input = fileGroupInput(spec, observed, machine);
  const node = findByName(observed.kube?.nodes, machine.name);
  // Another phase lets new workers join.
  if (input === undefined || node === undefined || !hasJoined(observed, machine)) return [];
  const change = machineChange(input);
  if (change !== undefined) return [rollStep(input, change, lane)];
  // Skip a worker whose pod network migration is unfinished: a later phase completes the migration first.
  const isHeld = input.facts.files[HOLD_CONFLIST_PATH] !== undefined;
  if (node.cordonedFor !== CORDON_MARK || isHeld) return [];
  return [
    {
      id: `${machine.name}/uncordon`,
      lane,
      machine: machine.name,
      title: 'uncordon the node',
      why: 'left cordoned by an interrupted run',
      run: async (ctx, tools) => uncordonNode(await tools.kube(ctx), machine.name),
    },
  ];
}
