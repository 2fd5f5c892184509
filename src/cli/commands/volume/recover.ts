import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { openCluster } from '../../../change/open/open-cluster.ts';
import { unreachableMachines } from '../../../change/volumes/copies.ts';
import { endAllMoves } from '../../../change/volumes/move/finish.ts';
import { recoverVolumes } from '../../../change/volumes/recover.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';

import { FAMILIES } from '../../../core/error-codes.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';
import { renderRecovery } from '../../screens/kept-volumes.ts';

export const command: CommandDefinition = {
  kind: 'VolumeRecovery',
  description:
    'Finds the newest copy of each local volume on all nodes, and binds its claim there. It ends interrupted moves: older copies become deleted volumes, and partial copies are deleted. Pods that wait on another node are deleted. quorate restore does the same, so use it when a node did not respond then. Exits with 12 if a claim is left without its data, or a node did not respond.',
  examples: [['quorate volume recover', '']],
  takes: ['cluster', 'act'],
};

export async function run(session: Session): Promise<Result> {
  const { ctx } = session;
  const spec = await session.spec();
  const recovery = await changeCluster(ctx, spec, { verb: 'volume recover' }, async ({ alone }) => {
    const cluster = await openCluster(ctx, spec, {});
    return alone(cluster, async (own) => {
      const kube = await connectKube(own, cluster.fleet);
      const tools = { fleet: cluster.fleet, kube: async () => kube };
      await endAllMoves(own, tools);
      return recoverVolumes(own, tools, { unreachable: unreachableMachines(cluster.observed) });
    });
  });
  const isComplete =
    recovery.problems.length === 0 && recovery.volumes.every(({ result }) => ['recovered', 'cleared'].includes(result));
  const exitCode = isComplete ? 0 : FAMILIES.incomplete;
  return { data: recovery, text: (theme) => renderRecovery(recovery, theme), exitCode };
}
