// The networks that a new cluster must avoid.
import type { Context } from '../../core/context.ts';
import { thisHost } from '../../doctor/host/index.ts';
import { readRoutes } from '../../doctor/host/networks.ts';
import { bridgeName, listLocalClusters } from '../../machines/local/index.ts';
import type { Surroundings } from '../../spec/network/free-subnets.ts';

/** Networks that this host has a route to, and those of its stopped clusters. */
export async function usedNetworks(ctx: Context): Promise<string[]> {
  const routes = (await readRoutes(ctx, thisHost())) ?? [];
  const clusters = await listLocalClusters();
  return [
    ...routes.map(({ destination }) => destination),
    ...clusters.flatMap(({ spec }) => spec.machineNetwork?.subnet ?? []),
  ];
}

/** Only a network that this host is in shows its size. A route can be to a part of one. */
export async function knownNetworks(ctx: Context): Promise<Omit<Surroundings, 'addresses'>> {
  const routes = (await readRoutes(ctx, thisHost())) ?? [];
  return {
    networks: routes.filter(({ isConnected }) => isConnected).map(({ destination }) => destination),
    routes: routes.map(({ destination }) => destination),
  };
}

/** Finds the network of a local cluster by its name. Only root reads the records, but every user sees the bridge. */
export async function clusterNetworks(ctx: Context): Promise<(cluster: string) => string | undefined> {
  const routes = (await readRoutes(ctx, thisHost())) ?? [];
  const clusters = await listLocalClusters();
  return (cluster) =>
    clusters.find(({ spec }) => spec.name === cluster)?.spec.machineNetwork?.subnet ??
    routes.find(({ device, source }) => device === bridgeName(cluster) && source !== undefined)?.destination;
}
