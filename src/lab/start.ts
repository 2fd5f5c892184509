// Starts a lab: builds what its exercise begins with, and sets up the task.

import { applyPhases } from '../change/engine/apply.ts';
import { changeCluster } from '../change/engine/change-cluster.ts';
import { MACHINES_ONLY } from '../change/engine/pass.ts';
import { createToolbox } from '../change/engine/toolbox.ts';
import { openFleet } from '../change/open/open-fleet.ts';
import type { Phase } from '../change/plan/step.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Context } from '../core/context.ts';
import { preflight } from '../doctor/preflight.ts';
import type { Exercise, InitialFacts } from './exercise.ts';
import { kubeadmCluster, PREPARED_MACHINES } from './kubeadm/phases.ts';
import { type Lab, type LabRecord, writeRecord } from './record.ts';
import { labSpec } from './scene.ts';

/** `subnet`: a /24 that no other cluster uses. The lab must not exist yet. */
export function startLab(ctx: Context, exercise: Exercise, subnet: string): Promise<Lab> {
  const spec = labSpec(exercise, subnet);
  return changeCluster(ctx, spec, { verb: 'lab start' }, async () => {
    const fresh: LabRecord = { startedMs: Date.now(), isReady: false, notes: {}, hints: 0 };
    const fleet = openFleet(ctx, spec);
    const observed = await observe(ctx, fleet, MACHINES_ONLY);
    await preflight(ctx, { fleet, observed });
    // Before the cluster's own record, so that an interrupted start is known as a lab.
    await writeRecord(exercise, fresh);
    const { results } = await applyPhases(ctx, createToolbox(fleet), observed, phasesOf(exercise));
    const notes: InitialFacts = Object.assign({}, ...results);
    const record = { ...fresh, startedMs: Date.now(), isReady: true, notes };
    await writeRecord(exercise, record);
    return { exercise, spec, notes, record };
  });
}

export function phasesOf(exercise: Exercise): readonly Phase[] {
  return [...PREPARED_MACHINES, ...(exercise.begins === 'cluster' ? [kubeadmCluster()] : []), taskOf(exercise)];
}

/** Progress and journal must not reveal what was broken. */
function taskOf({ setUp }: Exercise): Phase {
  return {
    id: 'lab-task',
    title: 'Set up the task',
    plan: () => [
      {
        id: 'task',
        lane: 'task',
        title: 'change the machines',
        why: 'this is what you will work on',
        run: (ctx, { fleet }) => setUp({ ctx, fleet }),
      },
    ],
  };
}
