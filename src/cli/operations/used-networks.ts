// The networks that a new local cluster must avoid.
import type { Context } from '../../core/context.ts';
import { thisHost } from '../../doctor/host/index.ts';
import { readRoutes } from '../../doctor/host/networks.ts';
import { listLocalClusters } from '../../machines/local/index.ts';

/** Networks that this host has a route to, and those of its stopped clusters. */
export async function usedNetworks(ctx: Context): Promise<string[]> {
  const routes = (await readRoutes(ctx, thisHost())) ?? [];
  const clusters = await listLocalClusters();
  return [
    ...routes.map(({ destination }) => destination),
    ...clusters.flatMap(({ spec }) => spec.machineNetwork?.subnet ?? []),
  ];
}
