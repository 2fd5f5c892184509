// Drains a node tier by tier. It is empty when its pods have left, and their volumes too.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { DrainOptions, DrainReport, Spared } from '../../cluster/nodes/drain.ts';
import { drainActionFor, podsOnNode } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { drainDeadline, pacedDrain } from '../applications/paced-drain.ts';
import { TIERS, type Tier, tiersAmong } from '../applications/stop-order.ts';
import { endangeredWriters, writersFreed } from '../fencing/evicted-writers.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import type { WorkloadBaseline } from '../plan/workload-record.ts';
import { awaitVolumesReleased } from '../volumes/await-released.ts';

interface EmptyOptions extends Pick<Partial<DrainOptions>, 'force' | 'only' | 'deadlineMs'> {
  /** If not, a volume that stays is only a warning. */
  readonly expectsHealth: boolean;
  /** Sole writers that the kubelet cannot stop pass the gate for what cannot be taken back. Default: they stay. */
  readonly freesWriters?: true;
}

/** Throws CONFIRMATION_NEEDED, FENCE_DEVICE_FAILED, and the errors of pacedDrain and awaitVolumesReleased. */
export async function emptyNode(
  ctx: Context,
  tools: Toolbox,
  node: string,
  workloads: readonly WorkloadBaseline[],
  options: EmptyOptions,
): Promise<DrainReport> {
  const passGate = async (): Promise<boolean> => {
    const effects = options.freesWriters ? await writersFreed(ctx, tools, node, options.only) : [];
    await tools.run.evidence.obtain(ctx, effects);
    return effects.length > 0;
  };
  const drain = (spare?: DrainOptions['spare']) => drainTiers(ctx, tools, node, workloads, { ...options, spare });
  if (await passGate()) return drain();
  const report = await drain((pods) => spareWriters(ctx, tools, node, pods));
  // The node may have been lost during the drain.
  return (await passGate()) ? merged([report, await drain()]) : report;
}

async function spareWriters(
  ctx: Context,
  tools: Toolbox,
  node: string,
  pods: readonly V1Pod[],
): Promise<Spared | undefined> {
  const found = await endangeredWriters(ctx, tools, node, pods);
  // A node without heartbeats soon sends them again, or is marked as not Ready.
  if (found?.node.ready)
    return { pods: found.pods, reason: `it alone may write a volume, and ${node} does not respond` };
  return found && { pods: found.pods };
}

const merged = (reports: readonly DrainReport[]): DrainReport => ({
  evicted: [...new Set(reports.flatMap(({ evicted }) => evicted))],
  left: [...new Set(reports.flatMap(({ left }) => left))],
});

async function drainTiers(
  ctx: Context,
  tools: Toolbox,
  node: string,
  workloads: readonly WorkloadBaseline[],
  {
    force,
    only = () => true,
    deadlineMs = drainDeadline(tools),
    expectsHealth,
    spare,
  }: EmptyOptions & Pick<DrainOptions, 'spare'>,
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
    const options = { force, deadlineMs, spare, only: (pod: V1Pod) => only(pod) && tierOf(pod) === tier };
    reports.push(await pacedDrain(ctx, tools, node, workloads, options));
    if (tier !== 'driver') await awaitVolumesReleased(ctx, tools, [node], expectsHealth ? deadlineMs : 'best-effort');
  }
  return merged(reports);
}
