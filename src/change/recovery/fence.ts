// How a recovery keeps a machine from forming a second cluster. Nothing is deleted on the owner's hosts.
import type { MachineView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { API_SERVER_MANIFEST } from '../../node/paths.ts';
import { byBackend } from '../../spec/owners.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { killProgram } from '../machine/processes.ts';
import { stopEtcdMember } from '../own/stop-member.ts';
import { wipeMachine } from '../own/wipe-machine.ts';
import { affected, volumeDetail } from '../plan/affected-volumes.ts';
import type { StepDetail } from '../plan/step.ts';
import { findDirectories, findKeptData } from '../volumes/removal.ts';
import { fenceKubeadmMachine, rejoinAdvice } from './fence-kubeadm.ts';

interface Fence {
  /** For a machine that is permanently lost: whether it gets a step, and that step. */
  appliesTo(machine: MachineView): boolean;
  title(name: string): string;
  run(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<unknown>;
  explain?(ctx: Context, fleet: Fleet, name: string): Promise<readonly StepDetail[]>;
  /** For a machine on the discarded side of a split. */
  setAside(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<void>;
}

export const fenceFor = byBackend<Fence>({
  own: {
    appliesTo: ({ state }) => state !== 'absent',
    title: (name) => `wipe the cluster from ${name}, including its disk`,
    run: wipeMachine,
    explain: async (ctx, fleet, name) => {
      // Only a local machine loses its disk. The API is down, so the machine itself is asked.
      if (fleet.provider === undefined) return [];
      const { volumes, unseen } = await findDirectories(ctx, fleet, [name]);
      const warnings = unseen.map(() => ({ warning: `any volumes on ${name} are deleted with its disk` }));
      const all = [...volumes, ...(await findKeptData(ctx, fleet, [name])).volumes];
      return [...all.map((volume) => volumeDetail(affected(volume, name, 'deleted'))), ...warnings];
    },
    setAside: async (ctx, fleet, { name }) => {
      const host = fleet.machine(name);
      await host.exec(ctx, ['rm', '-f', API_SERVER_MANIFEST]);
      await killProgram(ctx, host, 'kube-apiserver');
      await stopEtcdMember(ctx, host, 'set-aside');
    },
  },
  kubeadm: {
    appliesTo: ({ facts }) => facts !== undefined,
    title: (name) => `stop the control plane of ${name}, and move its manifests and data aside`,
    run: (ctx, fleet, { name }) => fenceKubeadmMachine(ctx, fleet.machine(name)),
    setAside: async (ctx, fleet, machine) => {
      await fenceKubeadmMachine(ctx, fleet.machine(machine.name));
      ctx.emit('warning', { text: rejoinAdvice(fleet.spec, machine) });
    },
  },
});
