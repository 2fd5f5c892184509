// What `quorate node cordon` and `uncordon` share.
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { restoreRoutes } from '../../../change/load-balancers/withdraw-routes.ts';
import { openCluster } from '../../../change/open/open-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { endMoves } from '../../../change/volumes/move/finish.ts';
import { readMoves } from '../../../change/volumes/move/record.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { cordonNode, uncordonNode } from '../../../cluster/nodes/cordon.ts';
import { readNodes } from '../../../cluster/observe/read-kube.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Result, Session } from '../../command.ts';

export interface SchedulingReport {
  readonly verb: 'cordon' | 'uncordon';
  readonly nodes: readonly string[];
}

/** Throws NODE_NOT_FOUND before anything is changed, API_UNREACHABLE, KUBE_FAILED. */
export async function setScheduling(
  ctx: Context,
  spec: ClusterSpec,
  kube: KubeClient,
  verb: SchedulingReport['verb'],
  names: readonly string[],
): Promise<SchedulingReport> {
  const nodes = await nodesNamed(kube, names);
  const change = verb === 'cordon' ? cordonNode : uncordonNode;
  if (verb === 'uncordon') await giveUpMoves(ctx, spec, kube, nodes);
  await changeCluster(ctx, spec, { verb: `node ${verb}`, isMinor: true }, async () => {
    for (const node of nodes) {
      await change(kube, node);
      if (verb === 'uncordon' && spec.services) await restoreRoutes(kube, node);
    }
  });
  return { verb, nodes };
}

/** Under the operator lock, because the move may still be running. Throws LOCKED. */
async function giveUpMoves(ctx: Context, spec: ClusterSpec, kube: KubeClient, nodes: readonly string[]): Promise<void> {
  if ((await readMoves(kube, nodes)).length === 0) return;
  await changeCluster(ctx, spec, { verb: 'node uncordon' }, async ({ alone }) => {
    const cluster = await openCluster(ctx, spec, {});
    await alone(cluster, async (own) => {
      for (const node of nodes) await endMoves(own, { fleet: cluster.fleet, kube: async () => kube }, node, 'discard');
    });
  });
}

/** The names without duplicates. Throws NODE_NOT_FOUND. */
export async function nodesNamed(kube: KubeClient, names: readonly string[]): Promise<readonly string[]> {
  const known = (await readNodes(kube)).map(({ name }) => name);
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length === 0) return [...new Set(names)];
  const message = `there is no node ${unknown.join(', ')}; the nodes are ${known.sort().join(', ')}`;
  throw new QuorateError('NODE_NOT_FOUND', message, { data: { unknown, known } });
}

export async function runScheduling(
  { ctx, spec }: Session,
  verb: SchedulingReport['verb'],
  names: readonly string[],
): Promise<Result> {
  const cluster = await spec();
  const kube = await connectKube(ctx, openFleet(ctx, cluster));
  const report = await setScheduling(ctx, cluster, kube, verb, names);
  const text = `${verb}ed: ${report.nodes.join(', ')}`;
  return { data: report, text: ({ style, glyphs }) => `${style.green(glyphs.ok)} ${text}` };
}
