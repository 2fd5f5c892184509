// Puts the work of a step or a command on disk before quorate reports it as done.
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';

/** Skips machines that did not respond. */
export async function syncMachines(ctx: Context, fleet: Fleet, observed: Observation, only?: string): Promise<void> {
  const wanted = fleet.machines.filter(({ name }) => only === undefined || name === only);
  const reached = wanted.filter(({ name }) => observed.machines[name]?.facts !== undefined);
  await Promise.all(reached.map(({ name }) => syncOrWarn(ctx, fleet.machine(name))));
}

/** Only warns, because the work is done, and a machine with a broken disk must stay replaceable. */
export async function syncOrWarn(ctx: Context, machine: Machine): Promise<void> {
  try {
    await machine.syncDisks?.(ctx);
  } catch (error) {
    throwIfAborted(ctx);
    const why = firstLine(messageOf(error));
    ctx.emit('warning', {
      text: `cannot sync the disks of ${machine.name}, so a power cut may undo its last changes: ${why}`,
    });
  }
}
