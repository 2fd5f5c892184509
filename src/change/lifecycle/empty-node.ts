// Drains a node tier by tier. It is empty when its pods have left, and their volumes too.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { DrainOptions, DrainReport } from '../../cluster/nodes/drain.ts';
import { drainActionFor, podsOnNode } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { drainDeadline, pacedDrain } from '../applications/paced-drain.ts';
import { TIERS, type Tier, tiersAmong } from '../applications/stop-order.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import type { WorkloadBaseline } from '../plan/workload-record.ts';
import { awaitVolumesReleased } from '../volumes/await-released.ts';

interface EmptyOptions extends Pick<Partial<DrainOptions>, 'force' | 'only' | 'deadlineMs'> {
  /** If not, a volume that stays is only a warning. */
  readonly expectsHealth: boolean;
}

/** Throws the errors of pacedDrain and awaitVolumesReleased. */
export async function emptyNode(
  ctx: Context,
  tools: Toolbox,
  node: string,
  workloads: readonly WorkloadBaseline[],
  { force, only = () => true, deadlineMs = drainDeadline(tools), expectsHealth }: EmptyOptions,
): Promise<DrainReport> {
  const pods = await podsOnNode(await tools.kube(ctx), node);
  const ownTier = tiersAmong(pods);
  const present = new Set(pods.filter((pod) => drainActionFor(pod) !== 'skip' && only(pod)).map(ownTier));
  const tierOf = (pod: V1Pod): Tier => {
    // The refusal must come before any eviction.
    if (drainActionFor(pod) === 'unmanaged' && !force) return 'application';
    // A pod may arrive until the node is cordoned.
    return present.has(ownTier(pod)) ? ownTier(pod) : 'application';
  };
  const reports: DrainReport[] = [];
  // The first tier runs also without pods: an interrupted run may have evicted them.
  for (const tier of TIERS.filter((one) => one === 'application' || present.has(one))) {
    const options = { force, deadlineMs, only: (pod: V1Pod) => only(pod) && tierOf(pod) === tier };
    reports.push(await pacedDrain(ctx, tools, node, workloads, options));
    if (tier !== 'driver') await awaitVolumesReleased(ctx, tools, [node], expectsHealth ? deadlineMs : 'best-effort');
  }
  return { evicted: reports.flatMap(({ evicted }) => evicted), left: reports.flatMap(({ left }) => left) };
}
