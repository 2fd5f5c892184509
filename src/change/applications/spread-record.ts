// Which workloads were spread before a run drained their nodes. The entries stay until the run has ended.
import * as z from 'zod';
import { recordCluster } from '../../assess/collect/record.ts';
import { buildModel } from '../../assess/model/build.ts';
import { type Cluster, isSeen } from '../../assess/model/cluster.ts';
import { spreadsOf } from '../../assess/model/crowding.ts';
import { type ProgressMap, progressMap, SPREAD_MAP } from '../../cluster/kube/progress-map.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import type { Toolbox } from '../plan/toolbox.ts';

const entry = z.object({ at: z.string(), spreads: z.array(z.string()) });

export const SPREAD: ProgressMap<z.infer<typeof entry>> = progressMap(SPREAD_MAP, 'the spread of workloads', entry);

const NEEDED = ['nodes', 'pods', 'namespaces', 'deployments', 'replicaSets', 'statefulSets', 'budgets'] as const;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readModel(ctx: Context, tools: Pick<Toolbox, 'kube'>): Promise<Cluster> {
  const recording = await recordCluster(ctx, () => tools.kube(ctx));
  const unread = NEEDED.filter((kind) => !isSeen(recording, kind));
  if (unread.length === 0) return buildModel(recording);
  throw new QuorateError('KUBE_FAILED', `could not check the spread of workloads: cannot list ${unread.join(', ')}`, {
    hint: 'see why: quorate assess; then run the same command again',
  });
}

/** Call it before the cordon, which already moves primaries. The cluster is read once in a run. */
export async function recordSpread(ctx: Context, tools: Toolbox, node: string): Promise<void> {
  const { run } = tools;
  try {
    run.spreads ??= spreadsOf(await readModel(ctx, tools)).flatMap(({ id, nodes, crowdedIn }) =>
      crowdedIn === undefined ? { id, nodes } : [],
    );
  } catch (error) {
    if (!hasCode(error, 'KUBE_FAILED')) throw error;
    ctx.emit('warning', {
      text: `the workloads of ${node} will not be spread again: ${error.message}`,
      isLeftUndone: true,
    });
    return;
  }
  const kube = await tools.kube(ctx);
  const entries = await SPREAD.read(kube);
  const known = new Set([...entries.values()].flatMap(({ spreads }) => spreads));
  const more = run.spreads.flatMap(({ id, nodes }) => (nodes.includes(node) && !known.has(id) ? id : []));
  if (more.length > 0)
    await SPREAD.write(kube, { [node]: { spreads: [...(entries.get(node)?.spreads ?? []), ...more] } });
}
