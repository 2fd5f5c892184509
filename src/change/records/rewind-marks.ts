// Writes and removes the marks of a restore or a recovery. cluster/view/unfinished-rewind.ts interprets them.

import { lockedMachines } from '../../cluster/observe/run.ts';
import type { Observation } from '../../cluster/observed.ts';
import { newestMark } from '../../cluster/view/unfinished-rewind.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { RewindMark } from '../../node/facts/rewind-mark.ts';
import { REWIND_MARK_PATH } from '../../node/paths.ts';
import type { Step } from '../plan/step.ts';

export type MarkContent = Omit<RewindMark, 'format' | 'cluster' | 'serial'>;

/** On each reachable control plane and etcd machine that stays. Throws the errors of Machine.writeFiles. */
export async function writeMarks(ctx: Context, fleet: Fleet, observed: Observation, mark: MarkContent): Promise<void> {
  // The time orders it after a stale mark on a machine that is down.
  const serial = Math.max(Date.now(), (newestMark(observed)?.serial ?? 0) + 1);
  const whole: RewindMark = { ...mark, format: 1, cluster: fleet.spec.name, serial };
  const file = { path: REWIND_MARK_PATH, content: `${JSON.stringify(whole)}\n`, mode: 0o600 };
  const holders = lockedMachines(fleet).filter(
    ({ name }) => observed.machines[name]?.facts !== undefined && !mark.leaving.includes(name),
  );
  await Promise.all(holders.map(({ name }) => fleet.machine(name).writeFiles(ctx, [file])));
}

export function removeMarkSteps({ machines }: Observation, why: string): readonly Step[] {
  return Object.values(machines)
    .filter(({ facts }) => facts?.rewind !== undefined)
    .map(({ name }) => ({
      id: `${name}/unmark`,
      lane: name,
      machine: name,
      title: 'remove the mark',
      why,
      run: async (ctx, { fleet }) => void (await fleet.machine(name).exec(ctx, ['rm', '-f', REWIND_MARK_PATH])),
    }));
}
