import type { Observation } from '../../cluster/observed.ts';
import { describeForeign } from '../../machines/foreign.ts';
import { wipeMachine } from '../own/wipe-machine.ts';
import type { Phase } from '../plan/step.ts';

/** Deletes other clusters from the machines that --wipe-foreign names. */
export const wipeForeign: Phase = {
  id: 'wipe-foreign',
  title: 'Delete other clusters from the machines',
  plan: (spec, observed) =>
    spec.machines.flatMap((machine) => {
      const { name } = machine;
      const found = observed.machines[name]?.facts?.foreign;
      if (found === undefined || !observed.wipeForeign?.includes(name)) return [];
      return [
        {
          id: `${name}/wipe-foreign`,
          lane: name,
          machine: name,
          title: `delete all data of ${describeForeign(found)}`,
          why: 'named by --wipe-foreign',
          run: async (ctx, { fleet }) => {
            await wipeMachine(ctx, fleet, machine);
          },
        },
      ];
    }),
};

/** The cluster as it will be after wipeForeign. */
export function withoutForeign(observed: Observation): Observation {
  const machines = Object.entries(observed.machines).map(([name, machine]) => {
    if (machine.facts?.foreign === undefined) return [name, machine];
    const { foreign: _foreign, ...facts } = machine.facts;
    return [name, { ...machine, facts }];
  });
  return { ...observed, machines: Object.fromEntries(machines) };
}
