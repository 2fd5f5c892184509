// Whether admission lets the control plane, the nodes and the add-ons write.
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { type BlockedWrite, findBlockedWrites } from '../admission/blocked-writes.ts';
import { electionWrites, nodeWrites, podWrites } from '../admission/vital-writes.ts';
import type { KubeClient } from '../kube/client.ts';
import { connectTo, readOperatorKubeconfig } from '../kube/connect.ts';
import type { Observed } from '../observed.ts';
import { staleLeases } from './lease-holders.ts';

/** A client of one machine's API server, for what each server counts by itself. */
export async function connectToServer(
  ctx: Context,
  fleet: Fleet,
  machine: string | undefined,
): Promise<KubeClient | undefined> {
  const host = fleet.controlPlanes.find(({ name }) => name === machine)?.address;
  if (host === undefined) return undefined;
  return connectTo(ctx, fleet, await readOperatorKubeconfig(ctx, fleet), { host, port: apiServerPortOf(fleet.spec) });
}

/** Throws the errors of KubeClient. */
export function probeAdmission(
  ctx: Context,
  fleet: Fleet,
  observed: Observed,
  kube: KubeClient,
): Promise<readonly BlockedWrite[]> {
  const ready = observed.apiServers.find((server) => server.ready)?.machine;
  const connectOne = async (): Promise<KubeClient> => (await connectToServer(ctx, fleet, ready)) ?? kube;
  const { nodes = [], workloads = [] } = observed.kube ?? {};
  const election = electionWrites(Object.keys(staleLeases(observed)));
  // Node writes are slow to time out. They run with the Lease writes only if a node is NotReady.
  const earlyStages = nodes.every(({ ready }) => ready)
    ? [election, nodeWrites(nodes)]
    : [[...election, ...nodeWrites(nodes)]];
  return findBlockedWrites(ctx, kube, connectOne, [...earlyStages, podWrites(workloads)]);
}
