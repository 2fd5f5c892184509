// Puts the work of a step or a command on disk before quorate reports it as done.
import type { Observation } from '../../cluster/observe/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';

/** Skips machines that did not respond. Only warns, because a machine with a broken disk must stay replaceable. */
export async function syncMachines(ctx: Context, fleet: Fleet, observed: Observation, only?: string): Promise<void> {
  const sync = async (name: string): Promise<void> => {
    try {
      await fleet.machine(name).syncDisks?.(ctx);
    } catch (error) {
      throwIfAborted(ctx);
      const why = firstLine(messageOf(error));
      ctx.emit('warning', {
        text: `cannot sync the disks of ${name}, so a power cut may undo its last changes: ${why}`,
      });
    }
  };
  const names = only === undefined ? fleet.machines.map(({ name }) => name) : [only];
  await Promise.all(names.filter((name) => observed.machines[name]?.facts !== undefined).map(sync));
}
