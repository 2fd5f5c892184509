// How a recovery keeps a machine from forming a second cluster. Its etcd data is never deleted.

import type { MachineView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { API_SERVER_MANIFEST, ETCD_DATA_DIR } from '../../node/paths.ts';
import { byBackend } from '../../spec/owners.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { killProgram } from '../machine/processes.ts';
import { stopEtcdMember } from '../own/stop-member.ts';
import { affected, volumeDetail } from '../plan/affected-volumes.ts';
import type { Step, StepDetail } from '../plan/step.ts';
import { diskDeleted } from '../volumes/lost-data.ts';
import { findDirectories, findKeptData } from '../volumes/removal.ts';
import { fenceKubeadmMachine, rejoinAdvice } from './fence-kubeadm.ts';

interface Fence {
  /** Whether a machine whose member is lost stays a node, and only needs a new member. */
  keepsNode(seen: MachineView): boolean;
  /** The step for such a machine, whether it stays or not. Undefined if it needs none. */
  lostMachine(
    fleet: Fleet,
    machine: MachineSpec,
    seen: MachineView,
  ): Pick<Step, 'title' | 'run' | 'explain' | 'irreversible'> | undefined;
  /** For a machine on the discarded side of a split. */
  setAside(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<void>;
}

async function setOwnAside(ctx: Context, fleet: Fleet, { name }: MachineSpec): Promise<void> {
  const host = fleet.machine(name);
  await host.exec(ctx, ['rm', '-f', API_SERVER_MANIFEST]);
  await killProgram(ctx, host, 'kube-apiserver');
  await stopEtcdMember(ctx, host, 'set-aside');
}

const isInCluster = ({ facts }: MachineView): boolean => facts?.cluster !== undefined;

function ownLostMachine(
  { provider }: Fleet,
  machine: MachineSpec,
  seen: MachineView,
): ReturnType<Fence['lostMachine']> {
  const { name } = machine;
  if (isInCluster(seen))
    return {
      title: `stop the API server and the etcd member of ${name}, and move its data to ${ETCD_DATA_DIR}/removed-…`,
      run: (ctx, { fleet }) => setOwnAside(ctx, fleet, machine),
    };
  if (seen.state === 'absent' || provider === undefined) return undefined;
  return {
    title: `delete ${name} and its disk, and keep its etcd data on this host`,
    explain: (ctx, { fleet }) => explainVolumes(ctx, fleet, name),
    irreversible: (_ctx, { fleet }) => diskDeleted(fleet, name),
    run: async (ctx, { fleet }) => {
      await provider.destroy(ctx, fleet.spec, machine, { keepsEtcdData: true });
      ctx.emit('machine.changed', { machine: name, state: 'destroyed' });
    },
  };
}

/** The API is down, so the machine itself is asked. */
async function explainVolumes(ctx: Context, fleet: Fleet, name: string): Promise<readonly StepDetail[]> {
  const { volumes, unseen } = await findDirectories(ctx, fleet, [name]);
  const warnings = unseen.map(() => ({ warning: `any volumes on ${name} are deleted with its disk` }));
  const all = [...volumes, ...(await findKeptData(ctx, fleet, [name])).volumes];
  return [...all.map((volume) => volumeDetail(affected(volume, name, 'deleted'))), ...warnings];
}

export const fenceFor = byBackend<Fence>({
  own: { keepsNode: isInCluster, lostMachine: ownLostMachine, setAside: setOwnAside },
  kubeadm: {
    keepsNode: () => false,
    lostMachine: (_fleet, { name }, { facts }) =>
      facts && {
        title: `stop the control plane of ${name}, and move its manifests and data aside`,
        run: async (ctx, { fleet }) => void (await fenceKubeadmMachine(ctx, fleet.machine(name))),
      },
    setAside: async (ctx, fleet, machine) => {
      await fenceKubeadmMachine(ctx, fleet.machine(machine.name));
      ctx.emit('warning', { text: rejoinAdvice(fleet.spec, machine) });
    },
  },
});
