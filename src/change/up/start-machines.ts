import type { Observation } from '../../cluster/observed.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Phase, Step } from '../plan/step.ts';

/** Creates and boots the machines on this host. */
export const startMachines: Phase = {
  id: 'start-machines',
  title: 'Start the machines',
  startsApi: true,
  plan: (spec, observed) => spec.machines.flatMap((machine) => startStep(spec, observed, machine)),
};

function startStep(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const state = observed.machines[machine.name]?.state;
  if (state !== 'absent' && state !== 'stopped') return [];
  return [
    {
      id: `${machine.name}/start`,
      lane: machine.name,
      machine: machine.name,
      title:
        state === 'absent' ? `create and boot the machine (${machine.role}, ${machine.address})` : 'boot the machine',
      why: state === 'absent' ? 'does not exist yet' : 'is powered off',
      run: async (ctx, { fleet }) => {
        await fleet.provider?.create(ctx, spec, machine);
        await fleet.provider?.start(ctx, spec, machine);
      },
    },
  ];
}
