// Inspects the cluster of a lab and reports which goals are reached.
import { changeCluster } from '../change/engine/change-cluster.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { Fleet } from '../machines/fleet.ts';
import { type CheckedGoal, checkGoals } from './goals.ts';
import { type Lab, writeRecord } from './record.ts';

export interface LabCheck {
  readonly lab: string;
  readonly cluster: string;
  readonly solved: boolean;
  /** From the start to the first check that found all goals reached. */
  readonly solvedAfterMs?: number;
  readonly goals: readonly CheckedGoal[];
}

/** Throws MACHINE_UNREACHABLE if machines are off, and LOCKED while another command changes them. */
export function checkLab(ctx: Context, lab: Lab, options: DriverOptions = {}): Promise<LabCheck> {
  const { exercise, spec, notes, record } = lab;
  return changeCluster(ctx, spec, { ...options, verb: 'lab check' }, async () => {
    const fleet = openFleet(ctx, spec, options);
    await refuseStopped(ctx, fleet, exercise.name);
    const observed = await observe(ctx, fleet);
    const goals = await checkGoals(exercise.goals, { ctx, fleet, spec, notes, observed });
    const solved = goals.every(({ state }) => state === 'ok');
    const solvedMs = record.solvedMs ?? (solved ? Date.now() : undefined);
    if (solvedMs !== undefined && record.solvedMs === undefined) await writeRecord(exercise, { ...record, solvedMs });
    const after = solvedMs === undefined ? {} : { solvedAfterMs: solvedMs - record.startedMs };
    return { lab: exercise.name, cluster: spec.name, solved, ...after, goals };
  });
}

/** After a restart of this host all machines are off, which says nothing about the solution. */
async function refuseStopped(ctx: Context, { spec, provider }: Fleet, name: string): Promise<void> {
  const statuses = (await provider?.status(ctx, spec)) ?? [];
  const stopped = statuses.filter(({ state }) => state === 'stopped').map((machine) => machine.name);
  if (stopped.length === 0) return;
  throw new QuorateError('MACHINE_UNREACHABLE', `powered off: ${stopped.join(', ')}`, {
    hint: `start the machines: quorate lab start ${name}`,
    data: { machines: stopped },
  });
}
