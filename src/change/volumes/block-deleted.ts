// A kubelet starts the restored pods as soon as the API responds, and would create a missing hostPath directory.
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isNode } from '../../spec/types.ts';
import { type Phase, SERIAL_LANE } from '../plan/step.ts';
import { surveyCopies } from './copies.ts';
import { missingVolumes } from './missing.ts';

/** Before a restored API starts. `readNames`: the PersistentVolumes of the backup. */
export function blockDeletedVolumes(readNames: () => Promise<ReadonlySet<string>>): Phase {
  return {
    id: 'block-deleted-volumes',
    title: 'Protect deleted volumes',
    appliesTo: (spec) => spec.storage !== undefined,
    plan: (spec, { machines }) => [
      {
        id: 'volumes',
        lane: SERIAL_LANE,
        title: 'keep pods off the paths of deleted volumes until their data is back',
        why: 'no pod may start on an empty directory',
        run: async (ctx, { fleet }) => {
          const running = spec.machines.filter((one) => isNode(one) && machines[one.name]?.facts !== undefined);
          const names = running.map(({ name }) => name);
          await block(ctx, fleet, names, await readNames());
        },
      },
    ],
  };
}

async function block(ctx: Context, fleet: Fleet, machines: readonly string[], names: ReadonlySet<string>) {
  const { copies } = await surveyCopies(ctx, fleet, { machines });
  const deleted = copies.filter(({ state, volume, movedTo }) => state === 'kept' && !movedTo && names.has(volume));
  for (const [machine, own] of Map.groupBy(deleted, (one) => one.machine)) {
    const volumes = own.map(({ path }) => ({ path, isCreatedIfMissing: true }));
    await missingVolumes(ctx, fleet.machine(machine), volumes, 'block');
  }
}
