// Keeps pods from starting on an empty directory in place of their volume.

import { readNodes } from '../../cluster/observe/read-kube.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { KUBELET_CONF_PATH } from '../../pki/names.ts';
import { isNode, type MachineSpec } from '../../spec/types.ts';
import { type AffectedVolume, affected, volumeDetail } from '../plan/affected-volumes.ts';
import { type Phase, SERIAL_LANE } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { unreachableMachines } from './copies.ts';
import { missingVolumes } from './missing.ts';
import { forgetMove } from './move/outdated.ts';
import { readMoves } from './move/record.ts';
import { recoverVolumes, reportRecovery } from './recover.ts';
import { findAllVolumes, findDirectories } from './removal.ts';

/** Before a kubelet starts on a machine that may have a new disk. */
export const guardVolumes: Phase = {
  id: 'guard-volumes',
  title: 'Check the volumes of joining machines',
  needs: 'cluster',
  needsRunningCluster: true,
  plan: (spec, observed) => {
    // A cluster that has not formed has no volumes, and its first API server may start only after a later phase.
    if (observed.kube === undefined && !clusterView(spec, observed).hasFormed) return [];
    const joining = spec.machines.filter(isNode).filter(({ name }) => {
      const { state, facts } = observed.machines[name] ?? {};
      const isEmpty = facts === undefined ? state === 'absent' || state === 'running' : !facts.files[KUBELET_CONF_PATH];
      return isEmpty && facts?.layout.components.kubelet?.pid === undefined;
    });
    if (joining.length === 0) return [];
    return [
      {
        id: 'volumes',
        lane: SERIAL_LANE,
        title: `check the local volumes of ${joining.map(({ name }) => name).join(', ')}`,
        why: 'no pod may start on an empty directory',
        explain: async (ctx, tools) => (await findLost(ctx, tools, observed, joining, 'check')).map(volumeDetail),
        run: async (ctx, tools) => ({ volumes: await findLost(ctx, tools, observed, joining, 'block') }),
      },
    ];
  },
};

async function findLost(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  { machines }: Observation,
  nodes: readonly MachineSpec[],
  mode: 'check' | 'block',
): Promise<readonly AffectedVolume[]> {
  const kube = await tools.kube(ctx);
  const [volumes, known] = await Promise.all([readVolumes(kube), readNodes(kube)]);
  const lost = await mapLimit(nodes, MACHINES_AT_ONCE, async ({ name }) => {
    const own = volumes.filter((volume) => isOnNode(volume, name, findByName(known, name)));
    const isNew = machines[name]?.state === 'absent';
    const missing = isNew ? own : await missingVolumes(ctx, tools.fleet.machine(name), own, mode);
    return missing.map((volume) => affected(volume, name, 'lost'));
  });
  return lost.flat();
}

/** Right after a restored API has started: it lacks newer claims, and has claims that were deleted since. */
export function checkRestoredVolumes(takenAt: string): Phase {
  return {
    id: 'restored-volumes',
    title: 'Check the volumes',
    plan: (_spec, observed) => [
      {
        id: 'volumes',
        lane: SERIAL_LANE,
        title: "compare the backup's volumes with the machines",
        why: 'a backup does not contain the data of volumes',
        explain: async (ctx, { fleet }) => {
          const { volumes, warning } = await findAllVolumes(ctx, fleet);
          const newer = volumes.filter(({ createdMs }) => createdMs > Date.parse(takenAt));
          const details = newer.map((volume) => volumeDetail(affected(volume, volume.machine, 'orphaned')));
          return [...details, ...(warning === undefined ? [] : [warning])];
        },
        run: async (ctx, tools) => {
          const lost = await recoverRestored(ctx, tools, observed);
          const known = new Set((await readVolumes(await tools.kube(ctx))).map(({ name }) => name));
          const orphans = (await findDirectories(ctx, tools.fleet)).volumes.filter(({ name }) => !known.has(name));
          return { volumes: [...lost, ...orphans.map((volume) => affected(volume, volume.machine, 'orphaned'))] };
        },
      },
    ],
  };
}

/** Returns the volumes that no node has. */
async function recoverRestored(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  observed: Observation,
): Promise<readonly AffectedVolume[]> {
  const running = tools.fleet.spec.machines.filter((one) => isNode(one) && observed.machines[one.name]?.facts);
  // Missing directories are blocked first, because the kubelets are already starting the restored pods.
  const missing = await findLost(ctx, tools, observed, running, 'block');
  // The restored API lists the moves from the time of the backup. The disks may have changed since.
  for (const move of await readMoves(await tools.kube(ctx))) await forgetMove(ctx, tools, move);
  const recovery = await recoverVolumes(ctx, tools, { unreachable: unreachableMachines(observed) });
  reportRecovery(ctx, recovery);
  const survivors = recovery.volumes.filter(({ result }) => result !== 'gone').map(({ volume }) => volume);
  return missing.filter(({ volume }) => !survivors.includes(volume));
}
