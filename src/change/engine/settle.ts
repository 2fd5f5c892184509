// The wait at the end of a change.
import { awaitHealthy, confirmHealth, type Health } from '../../cluster/health/await-healthy.ts';
import { withoutPreviousNetwork } from '../../cluster/network/former-network.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { OpenCluster } from '../open/open-cluster.ts';
import { type DriverOptions, openFleet } from '../open/open-fleet.ts';

/** Waits until the cluster is healthy, without the machines that have left it. */
export async function settle(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  hasChanged: boolean,
  settings: DriverOptions,
): Promise<Health> {
  const spec = withoutPreviousNetwork(fleet.spec);
  const rest = fleet.leaving.length === 0 && spec === fleet.spec ? fleet : openFleet(ctx, spec, settings);
  const wait = { mayMissMachines: true, ...(hasChanged ? {} : { seen: observed }) };
  const health = await awaitHealthy(ctx, rest, wait);
  const { problem } = health;
  if (problem?.code === 'WAIT_TIMED_OUT') {
    const hint = 'find the cause: quorate diagnose; or run the same command again to continue';
    throw new QuorateError(problem.code, problem.message, { data: problem.data, hint });
  }
  if (problem !== undefined) throw problem;
  return confirmHealth(ctx, rest, health, hasChanged);
}
